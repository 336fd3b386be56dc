/**
 * Rewrites the first two lines of the installed commands, so that they start directly on the downloaded Node.js.
 *
 * Node.js 20 cannot replace its process with another program, but a shell can. So the process that systemd or a script started is muster
 * itself and receives its signals. Node.js parses the second line as a string and a comment, so `node FILE` still works.
 */
import { chmodSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, relative } from 'node:path'
import process from 'node:process'

const FIRST_LINES = /^#!.*\n(':' \/\/;.*\n)?/

/** @param node A Node.js binary inside the same package. The path is stored as relative, so that the package can be moved. */
export function rewriteLauncher(command: string, node: string): void {
  // Debian's sh drops variables with a dot or a dash in their names, which `muster register` and `muster env` must pass on.
  const shell = existsSync('/bin/bash') ? '/bin/bash -p' : '/bin/sh'
  const shellCommands = [
    `muster_node=$(dirname "$(readlink -f "$0")")/${relative(dirname(command), node)}`,
    '[ -x "$muster_node" ] || muster_node=node',
    'exec "$muster_node" "$0" "$@"',
  ]
  const before = readFileSync(command, 'utf8')
  const after = before.replace(FIRST_LINES, () => `#!${shell}\n':' //; ${shellCommands.join('; ')}\n`)
  if (after === before) return
  // Write a new file, because a package manager may share the old one between projects.
  const tempFile = `${command}.${process.pid}`
  try {
    writeFileSync(tempFile, after)
    chmodSync(tempFile, 0o755)
    renameSync(tempFile, command)
  } finally {
    rmSync(tempFile, { force: true })
  }
}
