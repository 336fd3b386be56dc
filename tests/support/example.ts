/**
 * Sets up one of this repository's examples as a new user would: a private copy, the README's code blocks as commands, and muster on the
 * PATH.
 *
 * In the copy, addresses and ports are replaced by free local ones, and the package's names resolve to the sources. Everything stops when
 * the test ends. Contains no assertions.
 */

import { chmod, cp, readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type Child, NODE, ROOT } from './child.ts'
import { installCommands } from './commands.ts'
import { freePort } from './free-port.ts'
import { commandBlocks, Places } from './page-blocks.ts'
import { scratchDir, startChild } from './scratch.ts'

export interface Example {
  /** Of the copy. */
  readonly folder: string
  /** Commands of the README, with this machine's addresses. */
  readonly blocks: readonly string[]
  /** The same for any other text. */
  map(text: string): Promise<string>
  /** Runs commands in the folder until the test is over. */
  start(commands: string): Child
  /** Runs commands to their end; their output. Throws when they fail. */
  run(commands: string): Promise<string>
}

/** Opens `examples/NAME`. */
export async function openExample(name: string): Promise<Example> {
  const scratch = await scratchDir()
  // Programs like nginx serve as another user.
  await chmod(scratch, 0o755)
  const copy = join(scratch, 'examples')
  await cp(join(ROOT, 'examples'), copy, { recursive: true })
  const places = new Places()
  // A port that stands alone is one of this machine.
  const map = async (text: string): Promise<string> => {
    const marked = text.replace(/--port (\d+)/g, '--port 127.0.0.1:$1')
    return (await places.map(marked)).replace(/--port 127\.0\.0\.1:/g, '--port ')
  }
  for (const entry of await readdir(copy, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const path = join(entry.parentPath, entry.name)
    const text = await readFile(path, 'utf8')
    const own = text.replace(/ from 'musterd\/client'/g, ` from ${JSON.stringify(join(ROOT, 'src/entry/client.ts'))}`)
    await writeFile(path, await map(own))
  }
  const programs = join(scratch, 'bin')
  await installCommands(programs)
  const folder = join(copy, name)
  const env = {
    PATH: `${programs}:${dirname(NODE)}:${process.env['PATH']}:/usr/sbin`,
    MUSTER_RUNTIME_DIR: join(scratch, 'run'),
    // For members whose command line leaves the peer port at its default.
    MUSTER_LISTEN_PEER_URLS: `http://127.0.0.1:${await freePort()}`,
  }
  const start = (commands: string): Child => {
    return startChild('bash', ['-e', '-o', 'pipefail', '-c', commands], { cwd: folder, env, group: true })
  }
  const blocks = commandBlocks(`examples/${name}/README.md`)
  return {
    folder,
    blocks: await Promise.all(blocks.map(({ commands }) => map(commands))),
    map,
    start,
    run: async (commands) => {
      const child = start(commands)
      const { code } = await child.exited
      if (code !== 0) throw new Error(`"${commands}" ended with ${code}: ${child.stderr}`)
      return child.stdout
    },
  }
}
