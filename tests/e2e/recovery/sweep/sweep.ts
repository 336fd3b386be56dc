/**
 * Runs a scenario repeatedly, and makes a different file operation of the real program fail each time.
 *
 * By default only the middle operation fails, once with each error. With `TEST_SIZE=full`, every operation fails in turn.
 * `SWEEP_ONLY=EIO:17` runs a single case. Threads race, so a number may refer to a neighbouring call.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import { Child, NODE } from '../../../support/child.ts'
import { scratchDir } from '../../../support/scratch.ts'
import { sized } from '../../../support/search.ts'

const ERRORS = ['EIO', 'ENOSPC', 'EMFILE'] as const

/** A full sweep starts its program about a thousand times. */
export const SWEEP_MS_MAX = sized(300_000, 10_800_000)

export interface Fault {
  /** Only calls that can end with this error count. */
  readonly error: (typeof ERRORS)[number]
  /** Nothing fails in this run. */
  readonly isNone: boolean
  /** Starts a program whose files are below `folder`. */
  start(folder: string, words: readonly string[]): Child
  /** Its calls count from now on. */
  arm(): void
  /** The calls that have counted so far, such as `close /db/LOCK`. */
  calls(): readonly string[]
  /** The one that was made to fail. Undefined until the program gets there. */
  failedCall(): string | undefined
}

/** @param musts calls that even a short run fails, beside its share. */
export async function sweep(scenario: (fault: Fault) => Promise<void>, musts = /^$/): Promise<void> {
  const scratch = await scratchDir()
  const [program, list] = [join(scratch, 'fail-call'), join(scratch, 'calls')]
  execFileSync('gcc', ['-o', program, join(import.meta.dirname, 'fail-call.c')])
  const calls = (): string[] => readFileSync(list, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1)
  const run = async (error: Fault['error'], number: number): Promise<void> => {
    let child: Child | undefined
    rmSync(list, { force: true })
    const start: Fault['start'] = (folder, words) => {
      // With a limit of its own, musterd does not start Node.js twice.
      child = new Child(program, [
        folder,
        `${constants.errno[error]}`,
        `${number}`,
        list,
        NODE,
        '--max-old-space-size=800',
        ...words,
      ])
      return number === 0 ? child : child.mayFail()
    }
    const failedCall = () => calls()[number - 1]
    try {
      await scenario({ error, isNone: number === 0, start, arm: () => writeFileSync(list, ''), calls, failedCall })
    } catch (cause) {
      throw new Error(`SWEEP_ONLY=${error}:${number} (${failedCall()}): ${cause}\n${child?.stderr}`, { cause })
    } finally {
      await child?.end()
    }
  }
  const [onlyError, onlyNumber] = process.env['SWEEP_ONLY']?.split(':') ?? []
  for (const error of ERRORS.filter((one) => one === (onlyError ?? one))) {
    await run(error, 0)
    const all = calls()
    const isChosen = (call: string, at: number): boolean =>
      onlyNumber
        ? at + 1 === Number(onlyNumber)
        : sized(at === Math.floor(all.length / 2), true) || musts.test(`${error} ${call}`)
    let failed = 0
    for (const [at, call] of all.entries()) {
      if (!isChosen(call, at)) continue
      await run(error, at + 1)
      if (calls().length > at) failed += 1
    }
    // Timers add calls to a slow run, so its middle can lie past the end of a fast one. Each attempt at least halves the number.
    while (failed === 0 && !onlyNumber && calls().length > 0) {
      const middle = Math.ceil(calls().length / 2)
      await run(error, middle)
      if (calls().length >= middle) failed += 1
    }
    console.log(`${error}: failed ${failed} of ${all.length} calls`)
    if (error === 'EIO') expect(failed).toBeGreaterThan(0)
  }
}
