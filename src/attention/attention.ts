/** What needs attention beyond the members' own alarms, for `muster status` and the console. */
import { checkCluster } from './cluster.ts'
import type { Finding, Item, Topic } from './item.ts'
import { checkRollouts } from './rollouts.ts'
import { checkServices } from './services.ts'
import { type Get, ReadError, Source } from './source.ts'
import { checkTokens } from './tokens.ts'

/** Of each topic, so that many failing services cannot hide the token that is the cause. The rest is counted. */
export const ITEMS_MAX = 10
/** For all reads together. What is not read by then counts as unchecked. */
const TIMEOUT_MS = 5_000

export interface Attention {
  /** Critical ones come first. */
  readonly items: readonly Item[]
  /** How many further items there are. */
  readonly omitted: number
  /** What could not be read, and why. An empty list of items says nothing about these. */
  readonly unchecked: readonly { readonly topic: Topic; readonly text: string }[]
}

interface Check {
  readonly topic: Topic
  readonly subject: string
  readonly find: (source: Source) => AsyncIterable<Finding>
}

const CHECKS: readonly Check[] = [
  { topic: 'service', subject: 'services', find: checkServices },
  { topic: 'rollout', subject: 'rollouts', find: checkRollouts },
  { topic: 'token', subject: 'tokens', find: checkTokens },
  { topic: 'cluster', subject: 'CAs and backups', find: checkCluster },
]

/** Never rejects. */
export async function findAttention(get: Get, nowMs = Date.now()): Promise<Attention> {
  const source = new Source(get, AbortSignal.timeout(TIMEOUT_MS), nowMs)
  const results = await Promise.all(CHECKS.map((check) => run(check, source)))
  return {
    items: results.flatMap(({ items }) => items).sort(bySeverity),
    omitted: results.reduce((sum, { omitted }) => sum + omitted, 0),
    unchecked: results.flatMap(({ unchecked }) => unchecked),
  }
}

async function run({ topic, subject, find }: Check, source: Source): Promise<Attention> {
  const items: Item[] = []
  const unchecked: string[] = []
  try {
    for await (const finding of find(source)) {
      if ('unchecked' in finding) unchecked.push(finding.unchecked)
      else items.push(finding)
    }
  } catch (error) {
    // Any error: clients write the records that checks read, and a malformed one must not take the members' status with it.
    unchecked.push(`${subject} (${error instanceof ReadError ? error.message : 'the answer was not understood'})`)
  }
  return {
    items: items.sort(bySeverity).slice(0, ITEMS_MAX),
    omitted: Math.max(0, items.length - ITEMS_MAX),
    unchecked: unchecked.map((text) => ({ topic, text })),
  }
}

function bySeverity(one: Item, other: Item): number {
  return Number(other.severity === 'critical') - Number(one.severity === 'critical')
}
