/**
 * Renders templates in a process with a capped heap, and fails if a template uses more CPU time than its step count accounts for.
 *
 * `capped.ts worst [PART OF A NAME]` runs the worst cases, and `capped.ts random SECONDS` runs random templates from `TEST_SEED`.
 */
import assert from 'node:assert'
import * as fc from 'fast-check'
import { RENDER_LIMITS, RenderBudget } from '../../../../src/agents/render/template/budget.ts'
import { SEED } from '../../../support/search.ts'
import { damaged, KEYS, wellFormed } from './random-templates.ts'
import { type Keys, outcomeOf } from './rig.ts'
import { WORST_CASES } from './worst-cases.ts'

/** Several times what a step takes, and enough besides to parse the largest file. */
const STEP_MS_MAX = 0.001
const PARSE_MS_MAX = 4000
/** Fewer than a render has, so that many templates get their turn. */
const FEWER_STEPS = { ...RENDER_LIMITS, steps: 3_000_000 }

const KINDS = ['rendered', ' steps: ', 'bytes of memory', 'is longer than', ' deep', 'at <']

async function measured(source: string, keys: Keys | undefined, budget: RenderBudget) {
  const before = process.cpuUsage()
  const outcome = await outcomeOf(source, keys, budget)
  const { user, system } = process.cpuUsage(before)
  const ms = Math.round((user + system) / 1000)
  const steps = Math.round(budget.used.steps)
  assert(ms < PARSE_MS_MAX + steps * STEP_MS_MAX, `${ms} ms of CPU for ${steps} steps`)
  return { outcome, ms, steps }
}

async function runWorstCases(part = ''): Promise<void> {
  for (const [name, { source, keys, ends, isSteady }] of Object.entries(WORST_CASES)) {
    if (!name.includes(part)) continue
    process.stdout.write(`${name}: `)
    const { outcome, ms, steps } = await measured(
      source,
      keys?.(),
      new RenderBudget(isSteady ? FEWER_STEPS : RENDER_LIMITS),
    )
    console.log(`${ms} ms, ${steps} steps`)
    assert.match(outcome, ends)
  }
}

async function runRandom(seconds: number): Promise<void> {
  const outcomes = new Map<string, number>()
  let slowestMs = 0
  const property = fc.property(fc.oneof(wellFormed, damaged), async (source) => {
    const { outcome, ms } = await measured(source, KEYS, new RenderBudget(FEWER_STEPS))
    const kind = KINDS.find((one) => outcome.includes(one)) ?? 'syntax error'
    outcomes.set(kind, (outcomes.get(kind) ?? 0) + 1)
    slowestMs = Math.max(slowestMs, ms)
  })
  await fc.assert(property, {
    seed: SEED,
    numRuns: Number.MAX_SAFE_INTEGER,
    plugins: [fc.interruptAfterTimeLimit(seconds * 1000)],
  })
  console.log(
    outcomes,
    `The slowest took ${slowestMs} ms of CPU, and all ${Math.round(process.cpuUsage().user / 1e6)} s.`,
  )
}

const [what, argument] = process.argv.slice(2)
await (what === 'worst' ? runWorstCases(argument) : runRandom(Number(argument)))
