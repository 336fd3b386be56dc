/**
 * `npm run seeds -- FROM TO`: runs many seeds on one core, and prints a summary of them. Give each core its own range.
 *
 * It continues after a failed seed, and on Ctrl-C it reports how far it got.
 */
import { runSeed } from './soak.ts'

/** Every third seed has a cluster of 1 to 3 members. */
const SMALL_EVERY = 3
/** Of the others, every fifth revokes logins. */
const REVOKING_EVERY = 5
const PROGRESS_EVERY = 1000

const [from = Number.NaN, to = Number.NaN] = process.argv.slice(2).map(Number)
if (!Number.isInteger(from) || !Number.isInteger(to) || from > to) {
  console.error('name the first and the last seed: npm run seeds -- 1 10000')
  process.exit(2)
}
let isInterrupted = false
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    isInterrupted = true
  })
}

const sums: Record<string, number> = {}
let failed = 0
let seed = from
for (; seed <= to && !isInterrupted; seed++) {
  try {
    const large = seed % REVOKING_EVERY === 0 ? 'revoking' : 'changing'
    const { faults, ...counts } = await runSeed(seed, seed % SMALL_EVERY === 0 ? 'small' : large)
    for (const [name, count] of Object.entries({ ...counts, ...faults })) sums[name] = (sums[name] ?? 0) + count
  } catch (error) {
    failed++
    console.log(`FAIL ${(error as Error).message.split('\n', 2).join('\n  ')}`)
  }
  if (seed % PROGRESS_EVERY === 0) console.error(`seed ${seed}, ${failed} failed`)
}
console.log(JSON.stringify({ from, to: seed - 1, failed, ...sums }))
// What a broken run left waiting must not keep the process.
process.exit(failed === 0 ? 0 : 1)
