/** Provides the commands of an earlier release from this repository's history, with the dependencies from that release's lock file. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { rename } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { ROOT } from './child.ts'
import { scratchDir } from './scratch.ts'

/** 1.3.0, which members and agents of this checkout work beside. */
const LAST_RELEASE = '377f4251'
/** For tests of what the changelog and docs/upgrade.md say about these. */
export const OLD_RELEASES = { '1.0.0': '801d593', '1.1.0': '5aa6529', '1.2.0': '820ee64' } as const
const run = promisify(execFile)

/** The entry point of `muster` or `musterd`. Fails in a clone without history. */
export async function releasedProgram(program: 'muster' | 'musterd', commit: string = LAST_RELEASE): Promise<string> {
  // One folder for the whole run (before-run.ts removes it), because Node.js finds compiled code by the path of its source.
  const folder = join(tmpdir(), `release-${commit}`)
  if (!existsSync(folder)) await install(commit, folder)
  return join(folder, 'bin', `${program}.ts`)
}

async function install(commit: string, target: string): Promise<void> {
  const folder = await scratchDir()
  const archive = join(folder, 'sources.tar')
  const paths = ['bin', 'src', 'package.json', 'package-lock.json']
  await run('git', ['-C', ROOT, 'archive', '--output', archive, commit, ...paths])
  await run('tar', ['-C', folder, '-xf', archive])
  await run('npm', ['ci', '--omit=dev', '--ignore-scripts', '--prefer-offline', '--no-audit'], { cwd: folder })
  await rename(folder, target).catch((error) => {
    // Another worker may have been faster.
    if (!existsSync(target)) throw error
  })
}
