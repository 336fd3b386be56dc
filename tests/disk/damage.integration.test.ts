/**
 * Tests disk corruption. A member that starts on corrupted files either serves every acknowledged write, or refuses to start and changes
 * nothing. A running member rewrites its files from memory.
 *
 * The cases combine each kind of file with each kind of corruption. `DAMAGE_CASES=1000` runs that many cases for stopped members, and the
 * same number for running members. `DAMAGE_SEED=n` runs a single case. A failure prints its seed.
 */

import { type ChildProcess, fork } from 'node:child_process'
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { NODE, ROOT } from '../support/child.ts'
import {
  type Case,
  damageStopped,
  expectRefusal,
  expectWhole,
  KINDS,
  prepareCase,
  type Tell,
  type Written,
  writeShapes,
} from '../support/damage-cases.ts'
import type { RunnerMessage } from '../support/damage-runner.ts'
import { LoneMember } from '../support/data-damage.ts'
import { filesOf, HARMS } from '../support/random-damage.ts'
import { makeScratchDir } from '../support/scratch.ts'
import { SEED, sized } from '../support/search.ts'

const ONE = process.env['DAMAGE_SEED']
const CASES = Number(process.env['DAMAGE_CASES'] ?? (ONE === undefined ? KINDS.length * sized(1, HARMS.length) : 1))
const BASE = ONE === undefined ? SEED : Number(ONE)
const TIMEOUT = { timeout: 60_000 + CASES * 5_000 }

const scratch = await makeScratchDir()
let written: readonly Written[] = []
afterAll(() => rm(scratch, { recursive: true, force: true }))
beforeAll(async () => {
  written = await writeShapes(scratch)
}, 60_000)

/** @param run answers with its verdict. */
async function eachCase(name: string, run: (one: Case, tell: Tell) => Promise<string>): Promise<void> {
  console.log(`${name}: ${CASES} cases from DAMAGE_SEED=${BASE}`)
  const verdicts: Record<string, Record<string, number>> = {}
  const failures: Error[] = []
  for (let seed = BASE; seed < BASE + CASES; seed += 1) {
    const one = await prepareCase(seed, written, join(scratch, `${name}-${seed}`))
    let what = 'no damage yet'
    const tell = (told: string): void => {
      what = told
    }
    const verdict = await run(one, tell).catch((cause: unknown) => {
      failures.push(new Error(`DAMAGE_SEED=${seed}: ${one.of.name}: ${what}: ${cause}`, { cause }))
      // A long run may be ended before it has told them all.
      console.error(failures.at(-1)?.message)
      return 'FAILED'
    })
    const kind = String(one.aim.kind)
    verdicts[kind] = { ...verdicts[kind], [verdict]: (verdicts[kind]?.[verdict] ?? 0) + 1 }
    await rm(one.directory, { recursive: true })
  }
  console.log(name, verdicts)
  if (failures.length > 0) throw new Error(failures.map(({ message }) => message).join('\n'), { cause: failures[0] })
}

/** @returns the verdict, or undefined if LevelDB has ended the process. */
function runIn(runner: ChildProcess, one: Case, tell: Tell): Promise<string | undefined> {
  let said = ''
  let isTable = false
  return new Promise<string | undefined>((resolve, reject) => {
    runner.stderr?.on('data', (chunk: Buffer) => {
      said += chunk
    })
    runner.on('message', (message: RunnerMessage) => {
      if ('verdict' in message) resolve(message.verdict)
      else if ('failure' in message) reject(new Error(message.failure))
      else {
        isTable = message.what.includes('.ldb')
        tell(message.what)
      }
    })
    runner.on('close', (code, signal) => {
      // It merges tables unchecked: a wrong length fails one of its assertions, and the end of a table that was cut is no longer mapped.
      if (isTable && (signal === 'SIGBUS' || /leveldb.*Assertion/.test(said))) resolve(undefined)
      else reject(new Error(`the process ended with ${signal ?? code}: ${said}`))
    })
    runner.send(one)
  }).finally(() => {
    runner.removeAllListeners('message').removeAllListeners('close').stderr?.removeAllListeners('data')
  })
}

test('an undamaged directory serves all its data, and contains only known kinds of files', async () => {
  for (const of of written) {
    const known = new Set<string>()
    for (const kind of KINDS) for (const name of await filesOf(of.directory, kind)) known.add(name)
    expect([...known].sort()).toEqual(await filesOf(of.directory))
    const directory = `${of.directory}-sound`
    await cp(of.directory, directory, { recursive: true })
    await using member = await LoneMember.start(directory, of.bounds)
    await expectWhole(member, of)
    await member.pass()
    expect(member.log.lines.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([])
  }
})

test(
  'a member corrupted while stopped serves all its data, or refuses to start and names the damaged file',
  TIMEOUT,
  () => eachCase('stopped', damageStopped),
)

test(
  'a member corrupted while running serves no bad data, repairs its files from memory, and restarts intact',
  TIMEOUT,
  async () => {
    let runner: ChildProcess | undefined
    onTestFinished(() => void runner?.kill('SIGKILL'))
    await eachCase('running', async (one, tell) => {
      if (runner?.connected !== true) {
        const stdio = ['ignore', 'ignore', 'pipe', 'ipc'] as const
        const options = { execPath: NODE, execArgv: [], serialization: 'advanced', stdio: [...stdio] } as const
        runner = fork(join(ROOT, 'tests/support/damage-runner.ts'), options)
      }
      const verdict = await runIn(runner, one, tell)
      if (verdict !== undefined) return verdict
      await expectRefusal(one)
      return 'ended by LevelDB, then refused'
    })
  },
)
