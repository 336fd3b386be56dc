/**
 * The old registrator's times, and what is made of those that would lose somebody.
 *
 * Owns: `-ttl`, `-ttl-refresh` and `-resync` as it took them, and a safe value for each. Pure.
 */

const TTL_S_DEFAULT = 30
const DAY_S = 86_400
/** One lost heartbeat, or two, must remove nobody. */
const BEATS_PER_TTL = 3

export interface RegistratorTtls {
  readonly ttl?: number | undefined
  readonly ttlRefresh?: number | undefined
  readonly resync?: number | undefined
}

export interface SafeTtls {
  /** Seconds, all of them. */
  readonly ttl: number
  readonly ttlRefresh: number
  readonly resync: number
  /** What is taken otherwise than it was said, and why. */
  readonly notes: readonly string[]
}

/** @param resyncDefault seconds */
export function safeTtls(
  { ttl: given, ttlRefresh: refresh, resync: every }: RegistratorTtls,
  resyncDefault: number,
): SafeTtls {
  const notes: string[] = []
  let ttl = given || Math.max(TTL_S_DEFAULT, BEATS_PER_TTL * (refresh ?? 0))
  if (given === 0)
    notes.push(`-ttl 0 would keep entries for ever if this machine fails: using ${Math.min(ttl, DAY_S)} s`)
  if (ttl > DAY_S) {
    notes.push(`a TTL of ${ttl} s is longer than a day: using ${DAY_S} s`)
    ttl = DAY_S
  }
  const third = ttl / BEATS_PER_TTL
  const isLate = refresh !== undefined && refresh > third
  if (isLate) {
    const seconds = Number(third.toFixed(1))
    notes.push(
      `a TTL of ${ttl} s is too short for renewals every ${refresh} s, since one lost renewal would remove healthy instances: renewing every ${seconds} s`,
    )
  }
  const resync = Math.min(every ?? resyncDefault, DAY_S)
  return { ttl, ttlRefresh: isLate ? third : refresh || third, resync, notes }
}
