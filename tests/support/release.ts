/** The server of an earlier release, from the history of this repository. It runs on today's dependencies. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { rename, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { ROOT } from './child.ts'
import { scratchDir } from './scratch.ts'

const COMMITS = { '1.0.0': '801d593', '1.1.0': '5aa6529', '1.2.0': '820ee64', '1.3.0': '377f425' } as const
const run = promisify(execFile)

/** Its `musterd`. Fails in a clone without history. */
export async function releasedServer(version: keyof typeof COMMITS): Promise<string> {
  // One folder for the whole run (before-run.ts removes it), because Node.js finds compiled code by the path of its source.
  const folder = join(tmpdir(), `release-${version}`)
  if (!existsSync(folder)) await unpack(COMMITS[version], folder)
  return join(folder, 'bin', 'musterd.ts')
}

async function unpack(commit: string, target: string): Promise<void> {
  const folder = await scratchDir()
  const archive = join(folder, 'sources.tar')
  await run('git', ['-C', ROOT, 'archive', '--output', archive, commit, 'bin', 'src', 'package.json'])
  await run('tar', ['-C', folder, '-xf', archive])
  await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
  await rename(folder, target).catch((error) => {
    // Another worker may have been faster.
    if (!existsSync(target)) throw error
  })
}
