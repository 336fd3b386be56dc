/** Tokens that expire soon or have just expired, unless they have been replaced. */
import type { TokenJson } from '../api.ts'
import { DAY_MS, warningFromMs } from '../platform/expiry.ts'
import { type Finding, HOUR_MS, type Item, MINUTE_MS, spanText, step } from './item.ts'
import type { Source } from './source.ts'

/** A token for a day or less is often a login that is meant to expire. So it is listed only around its end. */
const SHORT_LIVED = { beforeMs: 15 * MINUTE_MS, afterMs: HOUR_MS } as const
/** If nobody has missed an expired token for so long, it is not needed. */
const EXPIRED_MS_MAX = 7 * DAY_MS

export async function* checkTokens(source: Source): AsyncGenerator<Finding> {
  const { nowMs } = source
  const login = await source.login()
  const own = login?.token
  // It is still in use, whether it has a successor or not.
  if (own !== undefined && isDue(own, nowMs)) yield itemOf(own, nowMs, login?.seesAll)
  if (login?.seesAll !== true) {
    yield { unchecked: `${own === undefined ? 'tokens' : 'other tokens'} (only root may list them)` }
    return
  }
  // etcd has neither this route nor tokens.
  const { tokens = [] } = (await source.json<{ tokens: readonly TokenJson[] }>('/muster/v1/tokens', 404)) ?? {}
  const due: TokenJson[] = []
  const usersWithSuccessor = new Set<string>()
  // The member lists the oldest first.
  for (const token of tokens.toReversed()) {
    if (usersWithSuccessor.has(token.user)) continue
    if (isDue(token, nowMs)) due.push(token)
    else if (endOf(token) > nowMs) usersWithSuccessor.add(token.user)
  }
  due.sort((one, other) => endOf(one) - endOf(other))
  yield* due.filter(({ id }) => id !== own?.id).map((token) => itemOf(token, nowMs, true))
}

function endOf({ expiration }: TokenJson): number {
  return expiration === undefined ? Number.POSITIVE_INFINITY : Date.parse(expiration)
}

function isDue(token: TokenJson, nowMs: number): boolean {
  if (token.expiration === undefined) return false
  const [fromMs, toMs] = [Date.parse(token.created), endOf(token)]
  if (toMs - fromMs <= DAY_MS) return toMs - SHORT_LIVED.beforeMs <= nowMs && nowMs < toMs + SHORT_LIVED.afterMs
  return warningFromMs({ fromMs, toMs }) <= nowMs && nowMs < toMs + EXPIRED_MS_MAX
}

function itemOf(token: TokenJson, nowMs: number, isRoot = false): Item {
  const { id, user, created } = token
  const [leftMs, lifeMs] = [endOf(token) - nowMs, endOf(token) - Date.parse(created)]
  const ttl = lifeMs > DAY_MS ? `${Math.ceil(lifeMs / DAY_MS)}d` : `${Math.ceil(lifeMs / HOUR_MS)}h`
  const advice = isRoot ? 'Make a new one, and install it' : 'Ask an administrator for a new one'
  const add = step(advice, 'token add', user, '--ttl', ttl, '--out', `${user}.json`)
  return {
    topic: 'token',
    name: id,
    severity: lifeMs > DAY_MS && leftMs < HOUR_MS ? 'critical' : 'warning',
    text: `Token ${id} of ${user} ${leftMs > 0 ? `expires in ${spanText(leftMs)}` : `expired ${spanText(-leftMs)} ago`}`,
    steps: isRoot ? [add, step('When nothing uses the old one', 'token revoke', id)] : [add],
  }
}
