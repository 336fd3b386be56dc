/**
 * A simulated operator as a source of faults. It wipes disks, restores backups, removes stopped members, changes addresses, and starts
 * members in any order.
 *
 * A careful operator never has more than a minority of the disks lost at a time, and follows the manual at the end. A reckless operator has
 * no such limit. This file chooses the actions and their timing. `run.ts` has the clients and the final checks.
 */
import { type MemberId, memberId } from '../../../src/raft/types.ts'
import type { StartFlags } from '../../../src/replica/admission/enroll.ts'
import type { MemberRequest } from '../../../src/replica/membership/member-entry.ts'
import { addedMemberId, type InitialMember } from '../../../src/replica/start/bootstrap.ts'
import type { NothingLost } from '../checkers/nothing-lost.ts'
import { checkStaysRemoved } from '../checkers/stays-removed.ts'
import { SimFailure } from '../failure.ts'
import { ELECTION_MS } from '../settings.ts'
import { type Backup, restoreBackup, takeBackup } from './backups.ts'
import type { Machine } from './machine.ts'
import type { Running } from './running.ts'
import type { Site } from './site.ts'

/** Rounds of an election timeout each in which a cluster has to mend. */
export const MEND_ROUNDS_MAX = 100

const DEEDS = [
  'stop',
  'start',
  'outage',
  'cut',
  'lose',
  'remove',
  'add',
  'move',
  'backup',
  'restoreAll',
  'restoreOne',
] as const
type Deed = (typeof DEEDS)[number]

export class LifeOperator {
  /** What was done, and not only considered. */
  readonly counts = Object.fromEntries(DEEDS.map((deed) => [deed, 0])) as Record<Deed, number>
  readonly #site: Site
  readonly #isCareful: boolean
  readonly #ledger: NothingLost
  readonly #deeds: readonly Deed[]
  readonly #rejoinShare: number
  #backup: Backup | undefined
  /** The machine that is not wanted any more, and the id that was removed. */
  #removed: { readonly machine: Machine; readonly id: MemberId; readonly flags: StartFlags } | undefined
  /** Machines that the operator may have to add again: removed ones, and those that lost a disk while they were being replaced. */
  readonly #toAdd = new Set<Machine>()
  /** Machines that hold a backup which the others were not restored from. */
  readonly #strays = new Set<Machine>()

  constructor(site: Site, isCareful: boolean, ledger: NothingLost) {
    this.#site = site
    this.#isCareful = isCareful
    this.#ledger = ledger
    // Each run has odds of its own, so that runs differ in kind.
    const drawn = DEEDS.flatMap((deed) => Array<Deed>(site.random.pick([0, 1, 1, 3])).fill(deed))
    this.#deeds = [...drawn, 'start', 'lose', 'lose', 'outage']
    this.#rejoinShare = site.random.pick([0.5, 1, 1])
  }

  get wanted(): readonly Machine[] {
    return this.#site.machines.filter((machine) => machine !== this.#removed?.machine)
  }

  /** Whether every member that is wanted serves and votes, and all list each other where they are. */
  get isSettled(): boolean {
    const { wanted } = this
    return wanted.every(({ running }) => {
      const listed = running?.isServing === true && running.votes ? running.replica.store.members.list() : []
      const isListed = ({ name, url }: Machine) => listed.some((one) => one.name === name && one.peerURLs[0] === url)
      return listed.length === wanted.length && wanted.every(isListed)
    })
  }

  /** Now and then: notes who is sound, and that nobody has come back uninvited. */
  look(): void {
    for (const machine of this.#site.machines) {
      const { running } = machine
      if (running === undefined) continue
      if (running.votes && running.isServing && !machine.isSound) {
        machine.isSound = true
        this.#strays.delete(machine)
      }
      const removed = this.#removed
      if (removed === undefined || !this.#isCareful) continue
      checkStaysRemoved(running.replica.store.members, removed.id, (urls) => removed.machine.owns(urls))
    }
  }

  /** Starts these in any order, some long after the others. */
  async startSome(machines: readonly Machine[], share: number): Promise<void> {
    const { random } = this.#site
    const left = [...machines]
    while (left.length > 0) {
      const [machine] = left.splice(random.below(left.length), 1) as [Machine]
      if (random.chance(share)) this.#start(machine, random.chance(this.#rejoinShare))
      await this.#site.run(random.pick([0, 10, 60, 3 * ELECTION_MS]) * random.float())
    }
  }

  /** These are in no cluster, and `mend` is to add them. */
  planToAdd(machines: readonly Machine[]): void {
    for (const machine of machines) this.#toAdd.add(machine)
  }

  async act(): Promise<void> {
    const { random, machines } = this.#site
    const deed = random.pick(this.#deeds)
    if (await this.#do(deed, random.pick(machines))) this.counts[deed]++
  }

  /** One round of what the manual says, and of what a supervisor does. */
  async mend(): Promise<void> {
    for (const machine of this.#isCareful ? this.#strays : [])
      if (machine.running === undefined) this.#lose(machine, 'disk')
    this.#strays.clear()
    for (const machine of this.#site.machines) this.#start(machine, true)
    const through = this.#through()
    for (const machine of through === undefined || !this.#isCareful ? [] : this.wanted) {
      const all = through?.replica.store.members.list().filter(({ peerURLs }) => machine.owns(peerURLs)) ?? []
      const [listed] = all
      // The operator may have added it while it was getting a place by itself, at its old address.
      const isListedTwice = all.length > 1 && all.some(({ id }) => id === machine.running?.replica.id)
      const surplus = isListedTwice ? all.find(({ id }) => id !== machine.running?.replica.id) : undefined
      const peerUrls = [machine.url]
      if (surplus !== undefined) await this.#ask({ kind: 'remove', id: memberId(surplus.id) })
      else if (listed === undefined && this.#toAdd.has(machine)) {
        await this.#ask({ kind: 'add', id: addedMemberId(peerUrls, this.#site.timeline.nowMs * 1000), peerUrls })
      } else if (listed !== undefined && listed.peerURLs[0] !== machine.url) {
        await this.#ask({ kind: 'update', id: memberId(listed.id), peerUrls })
      }
    }
  }

  async mendUntilSettled(): Promise<void> {
    for (let round = 0; !this.isSettled; round++) {
      if (round === MEND_ROUNDS_MAX)
        throw new SimFailure('no progress', 'the operator follows the manual, and the cluster does not mend')
      await this.mend()
      await this.#site.run(ELECTION_MS)
    }
  }

  async #do(deed: Deed, machine: Machine): Promise<boolean> {
    const site = this.#site
    const { random, machines } = site
    switch (deed) {
      case 'stop':
        site.note(`operator: stops ${machine.name}`)
        machine.stop()
        return true
      case 'start':
        await this.startSome(machines, 0.8)
        return true
      case 'cut':
        if (!site.cutOff.delete(machine)) site.cutOff.add(machine)
        site.note(`operator: cut off are [${[...site.cutOff].map(({ name }) => name)}]`)
        return true
      case 'outage':
        // One that went first lags behind the rest.
        machine.stop()
        await site.run(random.between(0, 3 * ELECTION_MS))
        site.note('operator: stops all')
        for (const other of machines) other.stop()
        for (const other of machines) if (random.chance(0.4) && this.#mayLose(other)) this.#lose(other, 'disk')
        await this.startSome(machines, 0.8)
        return true
      case 'lose':
        if (!this.#mayLose(machine)) return false
        this.#lose(machine, random.pick(['disk', 'disk', 'database', 'damage'] as const))
        await this.startSome([machine], 0.7)
        return true
      case 'remove':
        return this.#remove(machine)
      case 'add':
        return this.#addAgain()
      case 'move':
        return this.#move(random.chance(0.5) ? [machine] : this.wanted)
      case 'backup':
        if (machine.running?.isServing !== true) return false
        this.#backup = await takeBackup(machine, site.randomId())
        return true
      case 'restoreAll':
        return this.#restoreAll(machine)
      case 'restoreOne':
        if (this.#backup === undefined || !this.#mayLose(machine) || !this.wanted.includes(machine)) return false
        this.#lose(machine, 'disk')
        site.note(`operator: restores ${machine.name} alone`)
        await restoreBackup(machine, this.#backup, this.members())
        this.#strays.add(machine)
        await this.startSome([machine], 0.7)
        return true
    }
  }

  /** A founder that has never served counts as a disk that is gone. */
  #mayLose(machine: Machine): boolean {
    const { wanted } = this
    return !this.#isCareful || wanted.filter((other) => other !== machine && other.isSound).length > wanted.length / 2
  }

  #lose(machine: Machine, what: Parameters<Machine['lose']>[0]): void {
    this.#site.note(`operator: ${machine.name} loses its ${what}`)
    if (!machine.isSound) this.#toAdd.add(machine)
    machine.lose(what)
  }

  async #remove(machine: Machine): Promise<boolean> {
    if (this.#removed !== undefined || !(await this.#settled())) return false
    const id = machine.running?.replica.id as MemberId
    const flags = this.#flags(machine, true)
    machine.stop()
    const { random } = this.#site
    if (random.chance(0.7)) this.#lose(machine, random.pick(['disk', 'database', 'damage'] as const))
    const isGone = (): boolean => this.#through()?.replica.store.members.isRemoved(id) === true
    // The others all run and reach each other, so it is made sooner or later.
    for (let tries = 0; tries < 20 && !isGone(); tries++) await this.#ask({ kind: 'remove', id })
    machine.isSound = false
    this.#removed = { machine, id, flags }
    for (let starts = random.below(3); starts > 0; starts--) {
      await this.startSome([machine], 1)
      await this.#site.run(random.between(0, ELECTION_MS))
      machine.stop()
    }
    return true
  }

  async #addAgain(): Promise<boolean> {
    const machine = this.#removed?.machine
    if (machine === undefined) return false
    this.#removed = undefined
    this.#lose(machine, 'disk')
    const peerUrls = [machine.url]
    await this.#ask({ kind: 'add', id: addedMemberId(peerUrls, this.#site.timeline.nowMs * 1000), peerUrls })
    await this.startSome([machine], 0.8)
    return true
  }

  /** Nobody runs `member update` before the end. */
  async #move(machines: readonly Machine[]): Promise<boolean> {
    if (!(await this.#settled())) return false
    // Names are on all disks by then.
    await this.#site.run(ELECTION_MS / 4)
    for (const machine of machines) machine.move()
    await this.startSome(machines, 0.9)
    return true
  }

  /** Half of the time from the same backup again, which gives the same ids. */
  async #restoreAll(source: Machine): Promise<boolean> {
    const { random, machines } = this.#site
    if (source.running?.isServing === true && (this.#backup === undefined || random.chance(0.5))) {
      this.#backup = await takeBackup(source, this.#site.randomId())
    }
    if (this.#backup === undefined) return false
    this.#removed = undefined
    this.#strays.clear()
    const restored = machines.filter(() => this.#isCareful || random.chance(0.7))
    this.#site.note(`operator: restores ${restored.map(({ name }) => name)}`)
    for (const machine of restored) machine.stop()
    for (const machine of restored) this.#ledger.restored(await restoreBackup(machine, this.#backup, this.members()))
    await this.startSome(machines, 0.9)
    return true
  }

  #settled(): Promise<boolean> {
    return this.#site.cutOff.size > 0 ? Promise.resolve(false) : this.#site.until(() => this.isSettled, 2 * ELECTION_MS)
  }

  #through(): Running | undefined {
    return this.wanted.map(({ running }) => running).find((running) => running?.replica.roleView.role === 'leader')
  }

  async #ask(request: MemberRequest): Promise<void> {
    this.#site.note(`operator: ${request.kind} ${request.id}`)
    let isAnswered = false
    this.#through()?.replica.changeMembers(request, () => {
      isAnswered = true
    })
    await this.#site.until(() => isAnswered, 2 * ELECTION_MS)
  }

  #start(machine: Machine, mayRejoin: boolean): void {
    machine.start(machine === this.#removed?.machine ? this.#removed.flags : this.#flags(machine, mayRejoin))
  }

  /** `--initial-cluster` is kept up to date, as the manual asks. */
  #flags({ name, url }: Machine, mayRejoin: boolean): StartFlags {
    const isFounded = this.wanted.some(({ isSound }) => isSound)
    const initialClusterState = isFounded && this.#site.random.chance(0.2) ? 'existing' : 'new'
    return { name, peerUrls: [url], initialCluster: this.members(), initialClusterState, token: 'sim', mayRejoin }
  }

  members(): readonly InitialMember[] {
    return this.wanted.map(({ name, url }) => ({ name, peerUrls: [url] }))
  }
}
