/** Tokens that expire soon or have just expired, unless they have been replaced. */
import type { TokenJson } from '../api.ts'
import { DAY_MS, warningFromMs } from '../platform/expiry.ts'
import type { ApiReader } from './api-reader.ts'
import { type AttentionItem, type CheckFinding, formatRoughDuration, HOUR_MS, MINUTE_MS, step } from './item.ts'

/** A token that lasts a day or less is often a login that is meant to expire. So it is listed only shortly before and after its expiry. */
const SHORT_LIVED = { beforeMs: 15 * MINUTE_MS, afterMs: HOUR_MS } as const
/** A token that expired this long ago without being replaced is assumed to be unused. */
const EXPIRED_MS_MAX = 7 * DAY_MS

export async function* checkTokens(api: ApiReader): AsyncGenerator<CheckFinding> {
  const { nowMs } = api
  const login = await api.login()
  const own = login?.token
  // The caller's own token is still in use, even if it has a successor.
  if (own !== undefined && needsRenewal(own, nowMs)) yield itemOf(own, nowMs, login?.canReadAll)
  if (login?.canReadAll !== true) {
    yield { unchecked: `${own === undefined ? 'tokens' : 'other tokens'} (only root may list them)` }
    return
  }
  // etcd has neither this route nor tokens.
  const { tokens = [] } = (await api.json<{ tokens: readonly TokenJson[] }>('/muster/v1/tokens', 404)) ?? {}
  const due: TokenJson[] = []
  const usersWithSuccessor = new Set<string>()
  // The member lists the oldest first.
  for (const token of tokens.toReversed()) {
    if (usersWithSuccessor.has(token.user)) continue
    if (needsRenewal(token, nowMs)) due.push(token)
    else if (expiryMsOf(token) > nowMs) usersWithSuccessor.add(token.user)
  }
  due.sort((one, other) => expiryMsOf(one) - expiryMsOf(other))
  yield* due.filter(({ id }) => id !== own?.id).map((token) => itemOf(token, nowMs, true))
}

function expiryMsOf({ expiration }: TokenJson): number {
  return expiration === undefined ? Number.POSITIVE_INFINITY : Date.parse(expiration)
}

function needsRenewal(token: TokenJson, nowMs: number): boolean {
  if (token.expiration === undefined) return false
  const [fromMs, toMs] = [Date.parse(token.created), expiryMsOf(token)]
  if (toMs - fromMs <= DAY_MS) return toMs - SHORT_LIVED.beforeMs <= nowMs && nowMs < toMs + SHORT_LIVED.afterMs
  return warningFromMs({ fromMs, toMs }) <= nowMs && nowMs < toMs + EXPIRED_MS_MAX
}

function itemOf(token: TokenJson, nowMs: number, isRoot = false): AttentionItem {
  const { id, user, created } = token
  const [leftMs, lifeMs] = [expiryMsOf(token) - nowMs, expiryMsOf(token) - Date.parse(created)]
  const ttl = lifeMs > DAY_MS ? `${Math.ceil(lifeMs / DAY_MS)}d` : `${Math.ceil(lifeMs / HOUR_MS)}h`
  const advice = isRoot ? 'Make a new one, and install it' : 'Ask an administrator for a new one'
  const add = step(advice, 'token add', user, '--ttl', ttl, '--out', `${user}.json`)
  return {
    topic: 'token',
    name: id,
    severity: lifeMs > DAY_MS && leftMs < HOUR_MS ? 'critical' : 'warning',
    text: `Token ${id} of ${user} ${leftMs > 0 ? `expires in ${formatRoughDuration(leftMs)}` : `expired ${formatRoughDuration(-leftMs)} ago`}`,
    steps: isRoot ? [add, step('When nothing uses the old one', 'token revoke', id)] : [add],
  }
}
