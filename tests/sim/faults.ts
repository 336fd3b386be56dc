/**
 * Injects the faults of a plan.
 *
 * Decides when faults start, and ensures that they end: disks keep their synced data, and a majority is eventually healthy again. `plan.ts`
 * decides which faults occur and how often.
 */
import type { SimMember } from './member.ts'
import { CALM_NETWORK } from './network.ts'
import { Operator } from './operator.ts'
import type { Fault, Plan } from './plan.ts'
import type { Prng } from './prng.ts'
import { ELECTION_MS, redrawSettings } from './settings.ts'
import { CALM_SNAPSHOTS } from './snapshot-carrier.ts'
import { FAST_DISK, type Moment, type World } from './world.ts'

/** A process that is started again at once by whoever watches over it. Milliseconds. */
const BLINK_MS_MAX = 5

/** Does the faults of a plan to a world. */
export class Nemesis {
  readonly #world: World
  readonly #plan: Plan
  readonly #random: Prng
  /** Undefined where the members stay the same. */
  readonly operator: Operator | undefined
  /** How often each fault was tried. One that finds its member down, say, does nothing. */
  readonly counts: Partial<Record<Fault | 'worstMoment', number>> = {}
  #isOver = false

  constructor(world: World, plan: Plan) {
    this.#world = world
    this.#plan = plan
    this.#random = world.random.fork()
    this.operator = plan.rates.change > 0 ? new Operator(world, plan.sizes) : undefined
    world.network.odds = plan.network
    world.snapshots.odds = plan.snapshots
    world.diskSpeeds.fill(plan.disk)
    if (plan.changesSettings) world.settingsOfNext = () => redrawSettings(this.#random, world.settings)
    world.moment = (what, member) => {
      if (this.#isOver || !this.#random.chance(plan.moments[what])) return
      // Not at once: the member is in the middle of a turn.
      world.timeline.in(this.#random.pick([0, 0, this.#random.between(0, 3)]), () => this.#strike(what, member))
    }
    for (const fault of Object.keys(plan.rates) as Fault[]) if (plan.rates[fault] > 0) this.#planNext(fault)
  }

  /** Only where the others are a majority of a cluster whose members stay: nobody is there to replace it. */
  #damage(member: SimMember): void {
    const { members } = this.#world
    if (this.operator !== undefined || members.length < 3 || members.some(({ disk }) => disk.isDamaged)) return
    const isStopped = this.#random.chance(0.5)
    if (isStopped) this.#world.crash(member)
    this.#world.note(`the disk of ${member.name} changes what it holds`)
    this.#world.judge.watches.mayLoseEvents = true
    member.disk.damage()
    if (isStopped) this.#world.restart(member)
    else member.scrub()
  }

  /** Everything is well again from now on, but what stays down. Returns the members that are to make progress. */
  heal(): readonly SimMember[] {
    const world = this.#world
    this.#isOver = true
    world.note('healed')
    world.network.odds = CALM_NETWORK
    world.snapshots.odds = CALM_SNAPSHOTS
    world.network.renew()
    world.diskSpeeds.fill(FAST_DISK)
    const down =
      this.#plan.minorityStaysDown && this.operator === undefined ? Math.ceil(world.members.length / 2) - 1 : 0
    // Whoever cannot start is among those that stay down.
    const first = this.#random.below(world.members.length)
    const inTurn = world.members.map((_, place) => world.member(first + place))
    const members = [...inTurn].sort((a, b) => Number(b.disk.isDamaged) - Number(a.disk.isDamaged))
    const well: SimMember[] = []
    for (const [place, member] of members.entries()) {
      const staysDown = place < down || member.disk.isDamaged
      if (staysDown) world.crash(member)
      // After the crash: what the disk answers now would still be heard.
      member.disk.recover()
      if (staysDown) continue
      world.resume(member)
      if (!member.isUp) world.restart(member)
      well.push(member)
    }
    return well
  }

  #planNext(fault: Fault): void {
    this.#world.timeline.in(this.#random.wait(this.#plan.rates[fault]), () => {
      if (this.#isOver) return
      this.#do(fault)
      this.#planNext(fault)
    })
  }

  #do(fault: Fault): void {
    const world = this.#world
    const member = this.#random.pick(world.members)
    const deeds: Record<Fault, () => void> = {
      crashOne: () => this.#crash(member),
      crashLeader: () => this.#crash(world.leader() ?? member),
      crashAll: () => {
        for (const each of world.members) this.#crash(each)
      },
      pause: () => {
        world.pause(member)
        this.#afterwards(() => world.resume(member))
      },
      cutOneWay: () => {
        const others = world.others(member)
        // A change of the members may have left it alone.
        if (others.length > 0) this.#cutOneWay(member, this.#random.pick(others))
      },
      isolate: () => this.#cutOff([this.#random.chance(0.5) ? (world.leader() ?? member) : member]),
      split: () => this.#cutOff(world.members.filter(() => this.#random.chance(0.5))),
      bridge: () => this.#bridge(member),
      wallJump: () => member.clock.jump(this.#random.between(-600_000, 600_000)),
      slowDisk: () => this.#slowDisk(),
      hungDisk: () => {
        world.note(`the disk of ${member.name} hangs`)
        member.disk.hang()
        this.#afterwards(() => member.disk.recover())
      },
      fullDisk: () => {
        world.note(`the disk of ${member.name} is full`)
        member.disk.refuse()
        this.#afterwards(() => {
          member.disk.recover()
          if (!member.isUp) world.restart(member)
        })
      },
      damage: () => this.#damage(member),
      stop: () =>
        world.stop(member, () => {
          if (this.#isOver) world.restart(member)
          else this.#afterwards(() => world.restart(member))
        }),
      change: () => {
        this.operator?.change()
        if (this.#random.chance(this.#plan.changesInPairs)) this.operator?.change()
      },
      handOver: () => (world.leader() ?? member).when((replica) => void replica.transferLeadership()),
    }
    this.counts[fault] = (this.counts[fault] ?? 0) + 1
    deeds[fault]()
  }

  #crash(member: SimMember): void {
    if (this.#random.chance(0.5)) {
      this.#blink(member)
      return
    }
    this.#world.crash(member)
    this.#afterwards(() => this.#world.restart(member))
  }

  /** It crashes, and is back before anybody misses it. */
  #blink(member: SimMember): void {
    this.#world.crash(member)
    this.#world.timeline.in(this.#random.between(0.1, BLINK_MS_MAX), () => {
      if (!this.#isOver) this.#world.restart(member)
    })
  }

  /** Right after something that others count on. */
  #strike(what: Moment, member: SimMember): void {
    if (this.#isOver) return
    this.counts.worstMoment = (this.counts.worstMoment ?? 0) + 1
    if (what === 'answered') {
      this.#crashSome()
    } else if (what === 'changed') {
      // Who has applied the change is parted from those who have not.
      this.#cutOff(this.#world.members.filter((other) => other === member || this.#random.chance(0.3)))
    } else if (member.isUp) {
      this.#world.note(`${member.name} has just ${what}`)
      this.#blink(member)
    }
  }

  /** Some members at once; those that crash start again one after the other. */
  #crashSome(): void {
    const share = this.#random.pick([0.4, 0.7, 1])
    for (const member of this.#world.members) if (this.#random.chance(share)) this.#crash(member)
  }

  #cutOneWay(from: SimMember, to: SimMember): void {
    this.#world.note(`cut: ${from.name} to ${to.name}`)
    this.#world.network.cut(from.id, to.id)
    this.#afterwards(() => this.#world.network.mend(from.id, to.id))
  }

  #cutOff(group: readonly SimMember[]): void {
    const rest = this.#world.members.filter((member) => !group.includes(member))
    this.#world.split(group)
    this.#afterwards(() => this.#mend(group.flatMap((a) => rest.map((b) => [a, b] as const))))
  }

  /** `middle` hears everybody; of the others each hears one half only. */
  #bridge(middle: SimMember): void {
    const others = this.#world.others(middle)
    const left = others.filter((_, place) => place % 2 === 0)
    const right = others.filter((_, place) => place % 2 === 1)
    const pairs = left.flatMap((a) => right.map((b) => [a, b] as const))
    this.#world.note(`cut: ${names(left)} from ${names(right)}, with ${middle.name} between them`)
    for (const [a, b] of pairs) {
      this.#world.network.cut(a.id, b.id)
      this.#world.network.cut(b.id, a.id)
    }
    this.#afterwards(() => this.#mend(pairs))
  }

  #mend(pairs: readonly (readonly [SimMember, SimMember])[]): void {
    for (const [a, b] of pairs) {
      this.#world.network.mend(a.id, b.id)
      this.#world.network.mend(b.id, a.id)
    }
  }

  #slowDisk(): void {
    const place = this.#random.below(this.#world.members.length)
    this.#world.note(`the disk of m${place + 1} is slow`)
    this.#world.diskSpeeds[place] = { msMin: 5, msMax: this.#random.pick([50, 2 * ELECTION_MS]) }
    this.#afterwards(() => {
      this.#world.diskSpeeds[place] = this.#plan.disk
    })
  }

  #afterwards(undo: () => void): void {
    this.#world.timeline.in(this.#random.wait(this.#plan.lastsMs), () => {
      if (!this.#isOver) undo()
    })
  }
}

function names(members: readonly SimMember[]): string {
  return members.map((member) => member.name).join(' ')
}
