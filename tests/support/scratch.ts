/**
 * Creates resources that a test must clean up: directories, processes and agents.
 *
 * Cleans them up in reverse order of creation, whether or not the test passed.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { Child, type ChildOptions } from './child.ts'

/** A new folder, which the caller removes. */
export function makeScratchDir(): Promise<string> {
  return mkdtemp(join(tmpdir(), 'muster-test-'))
}

/** A new folder that is removed when the running test is over. */
export async function scratchDir(): Promise<string> {
  const path = await makeScratchDir()
  onTestFinished(() => rm(path, { recursive: true, force: true, maxRetries: 3 }))
  return path
}

/** A process that is ended when the running test is over. */
export function startChild(command: string, args: readonly string[], options?: ChildOptions): Child {
  const child = new Child(command, args, options)
  onTestFinished(async () => {
    await child.end()
  })
  return child
}

const fileEnds: (() => unknown)[] = []

/** For what the first test that needs it starts, and the rest of its file shares. `afterAll` cannot be called from within a test. */
export function onFileFinished(end: () => unknown): void {
  fileEnds.push(end)
}

export async function finishFile(): Promise<void> {
  for (const end of fileEnds.splice(0).reverse()) await end()
}

/** Aborts when the running test ends. */
export function testSignal(): AbortSignal {
  const controller = new AbortController()
  onTestFinished(() => controller.abort())
  return controller.signal
}
