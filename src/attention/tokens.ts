/** Finds tokens that expire soon or have just expired, unless they have been replaced. */
import type { TokenJson } from '../api.ts'
import { DAY_MS, expiryWarningStartMs } from '../platform/expiry.ts'
import type { ApiReader } from './api-reader.ts'
import { type AttentionItem, type CheckFinding, formatRoughDuration, HOUR_MS, MINUTE_MS, suggestStep } from './item.ts'

/** A token that lasts a day or less is often a login that is meant to expire. So it is listed only shortly before and after its expiry. */
const SHORT_LIVED = { beforeMs: 15 * MINUTE_MS, afterMs: HOUR_MS } as const
/** A token that expired this long ago without being replaced is assumed to be unused. */
const EXPIRED_MS_MAX = 7 * DAY_MS

export async function* checkTokens(api: ApiReader): AsyncGenerator<CheckFinding> {
  const { nowMs } = api
  const login = await api.currentLogin()
  const ownToken = login?.token
  // The caller's own token is still in use, even if its user has a newer token.
  if (ownToken !== undefined && needsRenewal(ownToken, nowMs)) yield itemOf(ownToken, nowMs, login?.canReadAll)
  if (login?.canReadAll !== true) {
    yield { unchecked: `${ownToken === undefined ? 'tokens' : 'other tokens'} (only root may list them)` }
    return
  }
  // etcd has neither this route nor tokens.
  const { tokens = [] } = (await api.getJson<{ tokens: readonly TokenJson[] }>('/muster/v1/tokens', 404)) ?? {}
  const expiring: TokenJson[] = []
  const usersWithSuccessor = new Set<string>()
  // The member lists the oldest first.
  for (const token of tokens.toReversed()) {
    if (usersWithSuccessor.has(token.user)) continue
    if (needsRenewal(token, nowMs)) expiring.push(token)
    else if (expiryMsOf(token) > nowMs) usersWithSuccessor.add(token.user)
  }
  expiring.sort((one, other) => expiryMsOf(one) - expiryMsOf(other))
  yield* expiring.filter(({ id }) => id !== ownToken?.id).map((token) => itemOf(token, nowMs, true))
}

export function expiryMsOf({ expiration }: TokenJson): number {
  return expiration === undefined ? Number.POSITIVE_INFINITY : Date.parse(expiration)
}

export function needsRenewal(token: TokenJson, nowMs: number): boolean {
  if (token.expiration === undefined) return false
  const fromMs = Date.parse(token.created)
  const toMs = expiryMsOf(token)
  if (toMs - fromMs <= DAY_MS) return toMs - SHORT_LIVED.beforeMs <= nowMs && nowMs < toMs + SHORT_LIVED.afterMs
  return expiryWarningStartMs({ fromMs, toMs }) <= nowMs && nowMs < toMs + EXPIRED_MS_MAX
}

function itemOf(token: TokenJson, nowMs: number, isRoot = false): AttentionItem {
  const { id, user, created } = token
  const remainingMs = expiryMsOf(token) - nowMs
  const lifetimeMs = expiryMsOf(token) - Date.parse(created)
  const ttl = lifetimeMs > DAY_MS ? `${Math.ceil(lifetimeMs / DAY_MS)}d` : `${Math.ceil(lifetimeMs / HOUR_MS)}h`
  const advice = isRoot ? 'Make a new one, and install it' : 'Ask an administrator for a new one'
  const addStep = suggestStep(advice, 'token add', user, '--ttl', ttl, '--out', `${user}.json`)
  return {
    topic: 'token',
    name: id,
    severity: lifetimeMs > DAY_MS && remainingMs < HOUR_MS ? 'critical' : 'warning',
    text: `Token ${id} of ${user} ${remainingMs > 0 ? `expires in ${formatRoughDuration(remainingMs)}` : `expired ${formatRoughDuration(-remainingMs)} ago`}`,
    steps: isRoot ? [addStep, suggestStep('When nothing uses the old one', 'token revoke', id)] : [addStep],
  }
}
