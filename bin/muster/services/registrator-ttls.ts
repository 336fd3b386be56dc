/**
 * Takes the original registrator's `-ttl`, `-ttl-refresh` and `-resync`, and replaces unsafe values, such as those that would let healthy
 * instances expire.
 */

const TTL_S_DEFAULT = 30
const DAY_S = 86_400
/** One or two lost heartbeats must not remove an instance. */
const HEARTBEATS_PER_TTL = 3

export interface RegistratorTtls {
  readonly ttl?: number | undefined
  readonly ttlRefresh?: number | undefined
  readonly resync?: number | undefined
}

export interface SafeTtls {
  /** All three values are in seconds. */
  readonly ttl: number
  readonly ttlRefresh: number
  readonly resync: number
  /** One message for each value that was adjusted, with the reason. */
  readonly warnings: readonly string[]
}

/** @param resyncDefault In seconds. */
export function safeTtls(
  { ttl: givenTtl, ttlRefresh: refresh, resync: resyncSeconds }: RegistratorTtls,
  resyncDefault: number,
): SafeTtls {
  const warnings: string[] = []
  let ttl = givenTtl || Math.max(TTL_S_DEFAULT, HEARTBEATS_PER_TTL * (refresh ?? 0))
  if (givenTtl === 0)
    warnings.push(`-ttl 0 would keep entries for ever if this machine fails: using ${Math.min(ttl, DAY_S)} s`)
  if (ttl > DAY_S) {
    warnings.push(`a TTL of ${ttl} s is longer than a day: using ${DAY_S} s`)
    ttl = DAY_S
  }
  const refreshMax = ttl / HEARTBEATS_PER_TTL
  const isRefreshTooSlow = refresh !== undefined && refresh > refreshMax
  if (isRefreshTooSlow) {
    const seconds = Number(refreshMax.toFixed(1))
    warnings.push(
      `a TTL of ${ttl} s is too short for renewals every ${refresh} s, since one lost renewal would remove healthy instances: renewing every ${seconds} s`,
    )
  }
  const resync = Math.min(resyncSeconds ?? resyncDefault, DAY_S)
  return { ttl, ttlRefresh: isRefreshTooSlow ? refreshMax : refresh || refreshMax, resync, warnings }
}
