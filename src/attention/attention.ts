/** Builds the list of problems that need attention, beyond the members' own alarms, for `muster status` and the console. */

import { ApiReader, type HttpGet, TIMEOUT_MS, uncheckedText } from './api-reader.ts'
import { checkCluster } from './cluster.ts'
import type { AttentionItem, AttentionTopic, CheckFinding } from './item.ts'
import { checkRegistrations } from './registrations.ts'
import { checkRollouts } from './rollouts.ts'
import { checkServices } from './services.ts'
import { checkTokens } from './tokens.ts'

/**
 * The limit applies to each topic, so that many failing services cannot hide the expired token that caused them. Further items are only
 * counted.
 */
export const ITEMS_MAX = 10

export interface AttentionReport {
  /** Critical items come first. */
  readonly items: readonly AttentionItem[]
  /** The number of items left out because of `ITEMS_MAX`. */
  readonly omitted: number
  /** The checks that could not be run, with the reason. An empty `items` list does not mean that they would pass. */
  readonly unchecked: readonly { readonly topic: AttentionTopic; readonly text: string }[]
}

interface AttentionCheck {
  readonly topic: AttentionTopic
  readonly subject: string
  readonly find: (api: ApiReader) => AsyncIterable<CheckFinding>
}

const CHECKS: readonly AttentionCheck[] = [
  { topic: 'service', subject: 'services', find: checkServices },
  { topic: 'rollout', subject: 'rollouts', find: checkRollouts },
  { topic: 'token', subject: 'tokens', find: checkTokens },
  { topic: 'registration', subject: 'refused registrations', find: checkRegistrations },
  { topic: 'cluster', subject: 'CAs and backups', find: checkCluster },
]

/** Never rejects. */
export async function buildAttentionReport(get: HttpGet, nowMs = Date.now()): Promise<AttentionReport> {
  const api = new ApiReader(get, AbortSignal.timeout(TIMEOUT_MS), nowMs)
  const results = await Promise.all(CHECKS.map((check) => runCheck(check, api)))
  return {
    items: results.flatMap(({ items }) => items).sort(bySeverity),
    omitted: results.reduce((sum, { omitted }) => sum + omitted, 0),
    unchecked: results.flatMap(({ unchecked }) => unchecked),
  }
}

async function runCheck({ topic, subject, find }: AttentionCheck, api: ApiReader): Promise<AttentionReport> {
  const items: AttentionItem[] = []
  const unchecked: string[] = []
  try {
    for await (const finding of find(api)) {
      if ('unchecked' in finding) unchecked.push(finding.unchecked)
      else items.push(publicFieldsOf(finding))
    }
  } catch (error) {
    unchecked.push(uncheckedText(subject, error))
  }
  return {
    items: items.sort(bySeverity).slice(0, ITEMS_MAX),
    omitted: Math.max(0, items.length - ITEMS_MAX),
    unchecked: unchecked.map((text) => ({ topic, text })),
  }
}

/** The fields that `muster status --json` documents. */
function publicFieldsOf({ topic, name, severity, text, steps }: AttentionItem): AttentionItem {
  return { topic, name, severity, text, steps }
}

function bySeverity(one: AttentionItem, other: AttentionItem): number {
  return Number(other.severity === 'critical') - Number(one.severity === 'critical')
}
