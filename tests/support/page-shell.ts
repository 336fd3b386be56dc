/**
 * Runs a page of docs/ as a new user would: in a directory with the files that the page shows, and a shell for its commands.
 *
 * Puts `muster` and `musterd` on the PATH, and replaces the page's addresses with free ports on this machine. Everything stops when the
 * test ends. The only assertion is that the page has as many command blocks as the test runs.
 */

import { chmod, mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Child } from './child.ts'
import { installCommands } from './commands.ts'
import { commandBlocks, fileBlocks, Places } from './page-blocks.ts'
import { scratchDir, startChild } from './scratch.ts'

export interface Shell {
  readonly folder: string
  /** Starts commands, which run until the test is over. */
  start(commands: string): Child
  /** Runs commands to their end; their output. Throws when they fail. */
  run(commands: string): Promise<string>
}

export interface PageShell extends Shell {
  /** Its blocks of commands, in order, with addresses of this machine. */
  readonly blocks: readonly string[]
  /** The same for any other text. */
  map(text: string): Promise<string>
  /** A file that the page takes for granted. @param mode 0o755 for a program */
  addFile(path: string, text: string, mode?: number): Promise<void>
}

/** A folder to work in, and a shell in which `muster` and `musterd` are those of this repository. */
export async function openShell(env: NodeJS.ProcessEnv = {}): Promise<Shell> {
  const folder = await scratchDir()
  const programs = join(await scratchDir(), 'bin')
  await installCommands(programs)
  const whole = { PATH: `${programs}:${process.env['PATH']}`, MUSTER_RUNTIME_DIR: join(programs, 'run'), ...env }
  const start = (commands: string): Child => {
    return startChild('bash', ['-e', '-o', 'pipefail', '-c', commands], { cwd: folder, env: whole, group: true })
  }
  return {
    folder,
    start,
    run: async (commands) => {
      const child = start(commands)
      const { code } = await child.exited
      if (code !== 0) throw new Error(`"${commands}" ended with ${code}: ${child.stderr}`)
      return child.stdout
    },
  }
}

/**
 * Opens `docs/PAGE`.
 *
 * @param count of its blocks of commands: with another number there is one that no test runs.
 * @param member Client URL of a server, which stands for all that the page asks at port 2379.
 */
export async function openPage(
  page: string,
  count: number,
  member: string,
  env: NodeJS.ProcessEnv = {},
): Promise<PageShell> {
  const blocks = commandBlocks(`docs/${page}`)
  if (blocks.length !== count) throw new Error(`${page} has ${blocks.length} blocks of commands: run the new one here`)
  const shell = await openShell({ MUSTER_ENDPOINTS: member, ...env })
  const places = new Places()
  const map = async (text: string): Promise<string> => {
    for (const [address] of text.matchAll(/\b[\d.]+:2379\b/g)) places.set(address, Number(new URL(member).port))
    // A port that stands alone is one of this machine.
    let mapped = await places.map(text.replace(/(--port |port: |http\.server |[ =]:)(\d{4,5})\b/g, '$1<127.0.0.1:$2>'))
    mapped = mapped.replace(/<127\.0\.0\.1:(\d+)>/g, '$1')
    return mapped.replace(/\b10\.0\.0\.\d+\b/g, '127.0.0.1')
  }
  const write = async (path: string, text: string, mode: number): Promise<void> => {
    await mkdir(dirname(join(shell.folder, path)), { recursive: true })
    await writeFile(join(shell.folder, path), text)
    await chmod(join(shell.folder, path), mode)
  }
  for (const { path, text } of fileBlocks(`docs/${page}`)) await write(path, await map(text), 0o644)
  const commands = await Promise.all(blocks.map((block) => map(block.commands)))
  return { ...shell, blocks: commands, map, addFile: (path, text, mode = 0o644) => write(path, text, mode) }
}
