/**
 * Whether this Node.js is new enough.
 *
 * Owns: the oldest version, and what users of an older one are told. Whoever asks does so before anything else is imported, because
 * that would fail in words of its own.
 */
import process from 'node:process'

const OLDEST_MAJOR = 24
/** What this repository is tested with, as npm names it. */
const PACKAGE = 'node@26'

/** For a command: undefined on a Node.js that will do, else a sentence on what to do. @param name As its user calls it. */
export function refuseCommand(name: string, version = process.versions.node): string | undefined {
  return isOld(version)
    ? `${name}: ${needs(version)}: \`npx --package=${PACKAGE} -- ${name}\` fetches one and runs on it`
    : undefined
}

/** The same for the library. */
export function refuseImport(version = process.versions.node): string | undefined {
  return isOld(version)
    ? `musterd ${needs(version)}: \`npm install ${PACKAGE}\` brings one for this project's scripts and \`npx node\``
    : undefined
}

function isOld(version: string): boolean {
  return Number(version.split('.', 1)[0]) < OLDEST_MAJOR
}

function needs(version: string): string {
  return `needs Node.js ${OLDEST_MAJOR} or newer, this is ${version}`
}
