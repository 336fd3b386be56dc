/**
 * Checks whether this Node.js is new enough.
 *
 * Call it before importing anything else, since other imports would fail with less helpful errors.
 */
import process from 'node:process'

const OLDEST_MAJOR = 24
/**
 * Installs the Node.js version that this repository is tested with. That package needs its install script, which npm 12 runs only if it is
 * allowed.
 */
const INSTALL_COMMAND = 'npm pkg set allowScripts.node=true --json && npm install node@26'

export function isTooOld(version = process.versions.node): boolean {
  return Number(version.split('.', 1)[0]) < OLDEST_MAJOR
}

/** The error text, to be appended to a program's name. */
export function tooOldMessage(version = process.versions.node): string {
  return `needs Node.js ${OLDEST_MAJOR} or newer, this is ${version}`
}

/** The library's error message with advice, or undefined if this Node.js is supported. */
export function unsupportedNodeMessage(version = process.versions.node): string | undefined {
  return isTooOld(version)
    ? `musterd ${tooOldMessage(version)}: \`${INSTALL_COMMAND}\` brings one for this project's scripts and \`npx node\``
    : undefined
}
