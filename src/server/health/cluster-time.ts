/**
 * The cluster's wall time, which is the median of the members' clocks. Raises a warning if this member's clock is off.
 *
 * It is used for the dates that clients see, which should be the same on every member. TTLs do not use it. They run on the replicated clock
 * (`store/`).
 *
 * Each clock is stored as its origin: its reading when our monotonic clock was zero. It therefore stays valid while its member is down, and
 * when our wall clock is set.
 */
import type { MemberId } from '../../raft/types.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import type { Clock } from '../../replica/ports.ts'

/** Smaller differences are ignored. NTP keeps clocks far closer, but a busy machine responds late. */
const SKEW_TOLERANCE_MS = 1_000
/** If the wall clock moves this much relative to monotonic time, it was set. */
const CLOCK_STEP_MS_MIN = 100

export class ClusterTime {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'wallMs'>
  readonly #alarms: Pick<Alarms, 'warn' | 'clear'>
  readonly #peerOriginsMs = new Map<MemberId, number>()
  readonly #onChange: (aheadMs: number) => void
  #peerCount = 0
  #aheadMs = 0
  #lastOriginMs: number

  /** @param onChange Receives each new value of `aheadMs`. */
  constructor(
    clock: Pick<Clock, 'monotonicMs' | 'wallMs'>,
    alarms: Pick<Alarms, 'warn' | 'clear'>,
    onChange: (aheadMs: number) => void = () => {},
  ) {
    this.#onChange = onChange
    this.#clock = clock
    this.#alarms = alarms
    this.#lastOriginMs = this.#originMs()
  }

  /** How far the cluster's time is ahead of this member's wall clock. 0 if this member's clock is within the tolerance. */
  get aheadMs(): number {
    if (Math.abs(this.#originMs() - this.#lastOriginMs) > CLOCK_STEP_MS_MIN) this.#recompute()
    return this.#aheadMs
  }

  /** Records that a member's clock has just shown `wallMs`. */
  recordPeerTime(id: MemberId, wallMs: number): void {
    this.#peerOriginsMs.set(id, wallMs - this.#clock.monotonicMs())
    this.#recompute()
  }

  /** Sets the list of other members, and forgets the clocks of those that have left. */
  setPeers(members: ReadonlySet<string>): void {
    this.#peerCount = members.size
    for (const id of this.#peerOriginsMs.keys()) if (!members.has(id)) this.#peerOriginsMs.delete(id)
  }

  #originMs(): number {
    return this.#clock.wallMs() - this.#clock.monotonicMs()
  }

  #recompute(): void {
    const ownOriginMs = this.#originMs()
    this.#lastOriginMs = ownOriginMs
    const originsMs = [ownOriginMs, ...this.#peerOriginsMs.values()]
    // Assume that unknown clocks agree with ours. Otherwise the first member to reply would decide alone.
    while (originsMs.length <= this.#peerCount) originsMs.push(ownOriginMs)
    originsMs.sort((a, b) => a - b)
    // With an even count, take the later median. A dead battery sets a clock back, and with the later time no client mistakes a live key
    // for expired.
    const aheadMs = (originsMs[originsMs.length >> 1] as number) - ownOriginMs
    const isSkewed = Math.abs(aheadMs) > SKEW_TOLERANCE_MS
    this.#aheadMs = isSkewed ? aheadMs : 0
    this.#onChange(this.#aheadMs)
    if (!isSkewed) this.#alarms.clear('MUSTER_CLOCK_DIFFERS')
    else {
      const offsetText = `${formatApproximate(Math.abs(aheadMs) / 1000)} ${aheadMs > 0 ? 'behind' : 'ahead of'}`
      this.#alarms.warn(
        'MUSTER_CLOCK_DIFFERS',
        `the clock of this member is ${offsetText} those of the others: check NTP. Keys still expire on time, and clients are shown the time of the others`,
      )
    }
  }
}

/** Rounds to one significant digit, so that the alarm's text stays the same while the offset does. */
function formatApproximate(seconds: number): string {
  const [size, unit] =
    seconds < 90
      ? [1, 'seconds']
      : seconds < 5_400
        ? [60, 'minutes']
        : seconds < 129_600
          ? [3_600, 'hours']
          : [86_400, 'days']
  return `about ${Number((seconds / size).toPrecision(1))} ${unit}`
}
