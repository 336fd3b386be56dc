/** `node tests/fuzz/run.ts PARSER SECONDS`: gives each property of one parser an equal share of the time, with one seed after another. */
import * as fc from 'fast-check'
import { SEED } from '../support/search.ts'

const RUNS_PER_SEED = 50

const [parser, seconds] = process.argv.slice(2)
const { properties } = await import(`./${parser}.ts`)
const all = Object.entries(properties).map(([name, property]) => ({ name, property, inputs: 0, spentMs: 0 }))

for (let seed = SEED; performance.now() < Number(seconds) * 1000; seed += 1) {
  const next = all.reduce((a, b) => (b.spentMs < a.spentMs ? b : a))
  const startMs = performance.now()
  try {
    await fc.assert(next.property, { seed, numRuns: RUNS_PER_SEED })
  } catch (cause) {
    throw new Error(`${parser}: ${next.name}`, { cause })
  }
  next.inputs += RUNS_PER_SEED
  next.spentMs += performance.now() - startMs
}

const { user, system } = process.cpuUsage()
for (const { name, inputs } of all) console.log(`${parser}: ${inputs} inputs: ${name}`)
console.log(`${parser}: ${Math.round((user + system) / 1e6)} s of CPU`)
// The process of an oracle would keep this one alive.
process.exit(0)
