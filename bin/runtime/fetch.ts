/**
 * Downloads a build of Node.js with npm, so that the user's registry, proxy and CA settings apply.
 *
 * The archive is unpacked only if its checksum matches, and the binary is kept only if it runs on this machine.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { isTooOld } from '../../src/platform/node-version.ts'
import type { NodeRelease } from './releases.ts'

const STEP_TIMEOUT_MS = 600_000

/** Whether the file is a Node.js binary that starts on this machine and is new enough. */
export function isUsable(node: string): boolean {
  const { status, stdout } = spawnSync(node, ['--version'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
  return status === 0 && !isTooOld(stdout.slice('v'.length))
}

/**
 * @param target The path for the binary. Its directory must exist.
 * @returns false if the build does not run on this machine.
 */
export function fetchRelease({ name, version, integrity }: NodeRelease, target: string): boolean {
  // Work next to the target and finish with an atomic rename, because several commands may be downloading at once.
  const tempFolder = mkdtempSync(join(dirname(target), 'fetching-'))
  try {
    // An install script runs inside the package, but the user's .npmrc is in the directory where npm was started.
    const project = process.env['INIT_CWD']
    const flags = ['--pack-destination', tempFolder, '--prefer-offline', '--ignore-scripts', '--loglevel=error']
    run('npm', ['pack', `${name}@${version}`, ...flags], project)
    const packed = join(tempFolder, `${name}-${version}.tgz`)
    if (`sha512-${createHash('sha512').update(readFileSync(packed)).digest('base64')}` !== integrity) {
      throw new Error(`the registry's ${name}@${version} has the wrong checksum`)
    }
    run('tar', ['-xzf', packed, '--no-same-owner', '--strip-components=2', 'package/bin/node'], tempFolder)
    const node = join(tempFolder, 'node')
    chmodSync(node, 0o755)
    if (!isUsable(node)) return false
    renameSync(node, target)
    return true
  } finally {
    rmSync(tempFolder, { recursive: true, force: true })
  }
}

function run(program: string, args: readonly string[], cwd: string | undefined): void {
  // Standard input and output are reserved for the command that the user ran.
  const { status, error } = spawnSync(program, args, { cwd, stdio: ['ignore', 'ignore', 2], timeout: STEP_TIMEOUT_MS })
  if (status !== 0)
    throw new Error(error === undefined ? `${program} failed` : `cannot run ${program}: ${error.message}`)
}
