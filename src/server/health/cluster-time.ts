/**
 * What time it is for the cluster: that of most members, whatever the clock of this one says.
 *
 * Owns: what the others' clocks said, which of all clocks counts, and the warning of a member whose own is off. TTLs have nothing to do with it:
 * they run on the replicated clock (`store/`). It is for dates that clients are shown, which are to be the same whichever member they ask.
 *
 * A clock is noted as the time at which our monotonic clock stood at zero. So it stays known while its member is down, and when ours is set.
 */
import type { MemberId } from '../../raft/types.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import type { Clock } from '../../replica/ports.ts'

/** Clocks that differ by less are right: NTP keeps them closer by far, and a busy machine answers late. Milliseconds. */
const DIFFERENCE_MS_MAX = 1_000
/** Our own clock was set when it is off by so much against monotonic time. Milliseconds. */
const STEP_MS = 100

export class ClusterTime {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'wallMs'>
  readonly #alarms: Pick<Alarms, 'warn' | 'clear'>
  readonly #others = new Map<MemberId, number>()
  readonly #changed: (aheadMs: number) => void
  #othersCount = 0
  #aheadMs = 0
  #judgedZeroMs: number

  /** @param changed Hears what `aheadMs` is from now on. */
  constructor(
    clock: Pick<Clock, 'monotonicMs' | 'wallMs'>,
    alarms: Pick<Alarms, 'warn' | 'clear'>,
    changed: (aheadMs: number) => void = () => {},
  ) {
    this.#changed = changed
    this.#clock = clock
    this.#alarms = alarms
    this.#judgedZeroMs = this.#zeroMs()
  }

  /** How far the cluster's time is ahead of this member's wall clock, milliseconds; 0 where that one is right. */
  get aheadMs(): number {
    if (Math.abs(this.#zeroMs() - this.#judgedZeroMs) > STEP_MS) this.#judge()
    return this.#aheadMs
  }

  /** The clock of a member showed `wallMs` a moment ago. */
  note(id: MemberId, wallMs: number): void {
    this.#others.set(id, wallMs - this.#clock.monotonicMs())
    this.#judge()
  }

  /** These are the other members. Forgets those that have left. */
  keep(members: ReadonlySet<string>): void {
    this.#othersCount = members.size
    for (const id of this.#others.keys()) if (!members.has(id)) this.#others.delete(id)
  }

  #zeroMs(): number {
    return this.#clock.wallMs() - this.#clock.monotonicMs()
  }

  #judge(): void {
    const own = this.#zeroMs()
    this.#judgedZeroMs = own
    const clocks = [own, ...this.#others.values()]
    // A clock that is not known yet may agree with ours. Otherwise the first member to answer would decide alone.
    while (clocks.length <= this.#othersCount) clocks.push(own)
    clocks.sort((a, b) => a - b)
    // Of two in the middle the later one: a dead battery sets a clock back to the beginning, and nobody takes a live key for expired.
    const aheadMs = (clocks[clocks.length >> 1] as number) - own
    const isOff = Math.abs(aheadMs) > DIFFERENCE_MS_MAX
    this.#aheadMs = isOff ? aheadMs : 0
    this.#changed(this.#aheadMs)
    if (!isOff) this.#alarms.clear('MUSTER_CLOCK_DIFFERS')
    else {
      const by = `${about(Math.abs(aheadMs) / 1000)} ${aheadMs > 0 ? 'behind' : 'ahead of'}`
      this.#alarms.warn(
        'MUSTER_CLOCK_DIFFERS',
        `the clock of this member is ${by} those of the others: check NTP. Keys still expire on time, and clients are shown the time of the others`,
      )
    }
  }
}

/** One digit, so that the sentence stays the same while the clock does. */
function about(seconds: number): string {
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
