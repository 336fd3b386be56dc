/**
 * Runs simulator seeds one after another until one fails: `node seeds.ts FROM TO KIND…`.
 *
 * The process is started in a copy of the source tree. It prints one line of JSON for each seed (see `SeedLine`).
 */
import { AssertionError } from 'node:assert'
import { runLifecycle } from '../sim/lifecycle/run.ts'
import { type Membership, runSeed } from '../sim/soak.ts'

/** A seed is run with members that change or not, with so few that one vote decides, or with an operator. */
export type RunKind = Membership | 'lifecycle'

/** What is said of a seed. Without `by` it went well. */
export interface SeedLine {
  readonly seed: number
  readonly membership?: RunKind
  /** Who saw that something is wrong. */
  readonly by?: string
  readonly report?: string
}

/** The checker that threw; an assertion of the product by its words; or what kind of failure it was. */
function nameOf(error: unknown): string {
  const failure = error instanceof Error && error.cause instanceof Error ? error.cause : error
  const origin = failure instanceof Error && failure.cause instanceof Error ? failure.cause : failure
  if (!(failure instanceof Error) || !(origin instanceof Error)) return String(error)
  if ('kind' in failure && failure.kind === 'no progress') return '*no progress*'
  if (origin instanceof AssertionError) return `assertion: ${firstLine(origin.message)}`
  const checker = /\/checkers\/([\w-]+)\.ts/.exec(origin.stack ?? '')?.[1]
  return checker === undefined ? `exception: ${firstLine(origin.message)}` : `*${checker.replace('-', ' ')}*`
}

function firstLine(text: string): string {
  return (text.split('\n', 1)[0] ?? '').slice(0, 100)
}

function say(line: SeedLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}

async function runSeeds(from: number, to: number): Promise<void> {
  for (let seed = from; seed <= to; seed++) {
    for (const membership of process.argv.slice(4) as RunKind[]) {
      try {
        await (membership === 'lifecycle' ? runLifecycle(seed) : runSeed(seed, membership))
      } catch (error) {
        say({ seed, membership, by: nameOf(error), report: error instanceof Error ? error.message : String(error) })
        return
      }
    }
    say({ seed })
  }
}

await runSeeds(Number(process.argv[2]), Number(process.argv[3]))
// What a broken run left waiting must not keep the process.
process.exit(0)
