/** `npm run seeds:agents -- FIRST [COUNT] [--story] [--outages]`: runs seeds, and prints each broken rule. See README.md. */
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Command } from 'commander'
import { takeOverMachine } from './machine.ts'
import { simulate } from './scheduler.ts'

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    outages: { type: 'boolean' },
    story: { type: 'boolean' },
    bail: { type: 'boolean' },
  },
})
const [first = 1, count = 1] = positionals.map(Number)

takeOverMachine()
const Day = flags.outages ? (await import('./outages.ts')).Outages : (await import('./world.ts')).World
const adders = {}
for (const file of [
  'cli/connection',
  'programs/run',
  'programs/env',
  'render/render',
  'config/apply',
  'config/rollout',
  'services/register',
  'services/discover',
])
  Object.assign(adders, await import(join(import.meta.dirname, '../../../bin/muster', `${file}.ts`)))

function muster(words: string[]) {
  const program = adders.addGlobalOptions(new Command('muster').enablePositionalOptions().exitOverride())
  adders[`add${words[0].replace(/./, (letter) => letter.toUpperCase())}`](program)
  return program.parseAsync(['--endpoints', 'http://127.0.0.1:2379', ...words], { from: 'user' })
}

// Most errors here are expected, and their stacks would take much of the time.
if (!flags.story) Error.stackTraceLimit = 0
let judged = []
let failed = 0
let lastRecord = []
for (let seed = first; seed < first + count && !(flags.bail && failed > 0); seed += 1) {
  const world = new Day(seed, muster)
  const crash = await simulate(seed, () => world.run()).catch((error) => `crash: ${error.stack}`)
  const problems = [...world.rules.violations].map(([rule, text]) => `rule ${rule}: ${text}`).concat(crash ?? [])
  // With the commands, because a value from the real machine may reach the store without changing the story.
  lastRecord = [world.story, world.store.log]
  if (flags.story) console.log(world.story.join('\n'))
  for (const problem of problems) console.log(`seed ${seed}: ${problem}`)
  failed += Number(problems.length > 0)
  judged = world.rules.judged.map((times, at) => times + (judged[at] ?? 0))
}
const lastDayHash = createHash('sha256').update(JSON.stringify(lastRecord)).digest('hex').slice(0, 8)
console.log(JSON.stringify({ first, count, failed, judged, lastDayHash }))
process.exitCode = Number(failed > 0)
