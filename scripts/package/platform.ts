/**
 * The kinds of machine that releases are made for, under everybody's names for them, and running the tools that make them.
 */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import process from 'node:process'

export const ROOT = join(import.meta.dirname, '..', '..')

export type Architecture = 'x64' | 'arm64'

/** Keys are Node.js's names. */
export const ARCHITECTURES: Readonly<Record<Architecture, { readonly debian: string; readonly triplet: string }>> = {
  x64: { debian: 'amd64', triplet: 'x86_64-linux-gnu' },
  arm64: { debian: 'arm64', triplet: 'aarch64-linux-gnu' },
}

export function isArchitecture(text: string): text is Architecture {
  return Object.hasOwn(ARCHITECTURES, text)
}

/** Runs a tool to its end and gives what it printed. What it says is shown when it fails, and then nothing can go on. */
export function run(command: string, words: readonly string[], cwd = ROOT): string {
  const { status, error, stdout, stderr } = spawnSync(command, words, { cwd, encoding: 'utf8', maxBuffer: 2 ** 26 })
  if (status === 0) return stdout
  process.stderr.write(`${stdout ?? ''}${stderr ?? ''}`)
  throw new Error(`${command} ${words.join(' ')} failed: ${error?.message ?? `status ${status}`}`)
}

/** Root installs a release, and another user runs it. Copies keep the modes of the clone, which may be private to its owner. */
export function makeReadableForAll(folder: string): void {
  run('chmod', ['-R', 'u=rwX,go=rX', folder])
}
