/**
 * Whether this Node.js is new enough.
 *
 * Owns: the oldest version. Whoever asks does so before anything else is imported, because that would fail with an error of its own.
 */
import process from 'node:process'

const OLDEST_MAJOR = 24
/** Installs what this repository is tested with. That package needs its install script, which npm 12 runs only if it is allowed. */
const INSTALL = 'npm pkg set allowScripts.node=true --json && npm install node@26'

export function isTooOld(version = process.versions.node): boolean {
  return Number(version.split('.', 1)[0]) < OLDEST_MAJOR
}

/** What is wrong, to follow the name of a program. */
export function tooOld(version = process.versions.node): string {
  return `needs Node.js ${OLDEST_MAJOR} or newer, this is ${version}`
}

/** For the library: undefined on a Node.js that will do, else a sentence on what to do. */
export function refuseImport(version = process.versions.node): string | undefined {
  return isTooOld(version)
    ? `musterd ${tooOld(version)}: \`${INSTALL}\` brings one for this project's scripts and \`npx node\``
    : undefined
}
