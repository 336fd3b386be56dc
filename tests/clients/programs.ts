/**
 * Helpers for external programs that a test needs but that may not be installed.
 */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** What a program prints when it is asked, or undefined where it is missing or fails. */
export function outputOf(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): string | undefined {
  const { status, stdout } = spawnSync(command, args, { encoding: 'utf8', env: { ...process.env, ...env } })
  return status === 0 ? stdout.trim() : undefined
}

/** Whether there is such a program. */
export function isThere(command: string): boolean {
  return spawnSync('sh', ['-c', 'command -v "$0"', command]).status === 0
}

/** The version of a library that the programs in `go/` are built with. */
export function goModuleVersion(module: string): string {
  const goMod = readFileSync(join(import.meta.dirname, 'go/go.mod'), 'utf8')
  return new RegExp(`^\\t${RegExp.escape(module)} v(\\S+)$`, 'm').exec(goMod)[1]
}
