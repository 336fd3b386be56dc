/** The paths of `muster` and `musterd`: the built commands, or their sources when coverage is measured. */

import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { NODE, ROOT } from './child.ts'

export const MUSTER = commandFile('muster')
export const MUSTERD = commandFile('musterd')

function commandFile(name: string): string {
  return process.env['NODE_V8_COVERAGE'] ? join(ROOT, 'bin', `${name}.ts`) : join(ROOT, 'dist', 'bin', `${name}.js`)
}

/** Words for a shell. The path of the clone may contain spaces and quotes. */
export function quoted(...words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ')
}

/** Puts `muster` and `musterd` into a folder for the PATH. */
export async function installCommands(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true })
  for (const name of ['muster', 'musterd']) {
    await writeFile(join(folder, name), `#!/bin/sh\nexec ${quoted(NODE, commandFile(name))} "$@"\n`, { mode: 0o755 })
  }
}
