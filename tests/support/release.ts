/** The server of an earlier release, from the history of this repository. It runs on today's dependencies. */
import { execFile } from 'node:child_process'
import { symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { ROOT } from './child.ts'
import { scratchDir } from './scratch.ts'

const COMMITS = { '1.0.0': '801d593', '1.1.0': '5aa6529' } as const
const run = promisify(execFile)

/** Its `musterd`, for the running test alone. Fails in a clone without history. */
export async function releasedServer(version: keyof typeof COMMITS): Promise<string> {
  const folder = await scratchDir()
  const archive = join(folder, 'sources.tar')
  await run('git', ['-C', ROOT, 'archive', '--output', archive, COMMITS[version], 'bin', 'src', 'package.json'])
  await run('tar', ['-C', folder, '-xf', archive])
  await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
  return join(folder, 'bin', 'musterd.ts')
}
