/**
 * Makes the installed commands start on another Node.js without the machine's own in between.
 *
 * Owns: their first two lines. Node.js 20 cannot replace itself with another program, but a shell can. So the process that systemd or a
 * script started is muster itself, and gets its signals. To Node.js the second line is a string and a comment: `node FILE` still works.
 */
import { chmodSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, relative } from 'node:path'
import process from 'node:process'

const FIRST_LINES = /^#!.*\n(':' \/\/;.*\n)?/

/** @param node Inside the same package. The path is kept relative, so the package can be moved. */
export function pointAt(command: string, node: string): void {
  // Debian's sh drops variables with a dot or a dash in their names, which `muster register` and `muster env` must pass on.
  const shell = existsSync('/bin/bash') ? '/bin/bash -p' : '/bin/sh'
  const steps = [
    `muster_node=$(dirname "$(readlink -f "$0")")/${relative(dirname(command), node)}`,
    '[ -x "$muster_node" ] || muster_node=node',
    'exec "$muster_node" "$0" "$@"',
  ]
  const before = readFileSync(command, 'utf8')
  const after = before.replace(FIRST_LINES, () => `#!${shell}\n':' //; ${steps.join('; ')}\n`)
  if (after === before) return
  // A new file: a package manager may share the old one between projects.
  const next = `${command}.${process.pid}`
  try {
    writeFileSync(next, after)
    chmodSync(next, 0o755)
    renameSync(next, command)
  } finally {
    rmSync(next, { force: true })
  }
}
