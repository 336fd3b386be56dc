/**
 * A member running on a simulated machine: the real replica, driver and handshake, wired as in `server/cluster/replication.ts`.
 *
 * Manages its peer streams, which connect to URLs and open only after a handshake. Also runs the member's own tasks: catching up,
 * publishing its attributes and leaving the cluster.
 */
import type { Storage } from '../../../src/disk/storage.ts'
import {
  checkHandshakeRequest,
  type HandshakeMembership,
  handshakeRequestHeaders,
} from '../../../src/peer/handshake.ts'
import type { InstallSnapshot, Message } from '../../../src/raft/message.ts'
import { type MemberId, memberId } from '../../../src/raft/types.ts'
import type { StartFlags } from '../../../src/replica/admission/enroll.ts'
import { handleJoinRequest } from '../../../src/replica/admission/join-handler.ts'
import type { ClusterListing, JoinRequest, JoinResponse } from '../../../src/replica/admission/types.ts'
import { Driver } from '../../../src/replica/driver.ts'
import { Replica } from '../../../src/replica/replica.ts'
import { Handshakes } from '../../../src/server/cluster/handshakes.ts'
import type { Config } from '../../../src/server/config/config.ts'
import type { StartState } from '../../../src/server/start/start-state.ts'
import { SimMachineClock } from '../clocks.ts'
import type { SimProcess } from '../process.ts'
import { replicaSettings, TICK_MS } from '../settings.ts'
import type { Machine } from './machine.ts'
import type { Site } from './site.ts'

const TEND_MS = 50
/** Members greet each other again every so many rounds, as they do with their vitals. */
const GREET_EVERY = 6
const SEQS_PER_LIFE = 1_000_000

export interface RunningParts {
  readonly site: Site
  readonly machine: Machine
  readonly process: SimProcess
  readonly flags: StartFlags
  readonly state: StartState & { readonly disk: Storage }
  readonly life: number
}

interface Stream {
  readonly to: Running
  /** It delivers nothing before what was sent earlier. */
  freeAtMs: number
}

export class Running {
  readonly replica: Replica
  readonly clusterId: string
  /** It has caught up once, and lets clients in. */
  isServing = false
  readonly #parts: RunningParts
  readonly #driver: Driver
  readonly #greetings: Handshakes
  readonly #streams = new Map<MemberId, Stream>()
  readonly #guests = new Map<MemberId, readonly string[]>()
  #remotes: ReadonlyMap<MemberId, readonly string[]> = new Map()
  #isBusy = false
  #rounds = 0

  constructor(parts: RunningParts) {
    this.#parts = parts
    const { site, machine, process, flags, state, life } = parts
    const { identity } = state.raft
    const log = site.logOf(machine.name)
    const storeOptions = { history: site.settings.history, nextPass: process.nextPass }
    const { disk } = state
    const driver = new Driver({ disk, tickMs: TICK_MS, storeOptions, onFatal: site.fail, loop: process })
    this.#driver = driver
    this.clusterId = identity.clusterId
    this.replica = new Replica({
      ...{ restored: state.raft, store: state.store, bindings: state.roster, log },
      settings: replicaSettings(site.settings, identity.memberId, site.random.float),
      transport: {
        send: (messages) => this.#send(messages),
        setRemotes: (remotes) => {
          this.#remotes = remotes
        },
        sendSnapshot: (to, offer) => void this.#sendSnapshot(to, offer as InstallSnapshot).catch(site.fail),
      },
      clock: new SimMachineClock(site.timeline, 1).newProcess(0),
      firstSeq: life * SEQS_PER_LIFE + 1,
      wake: driver.wake,
      scheduleCommitBroadcast: driver.scheduleCommitBroadcast,
      onRolledBack: (id) => id === identity.memberId && process.nextPass(() => machine.lose('damage')),
    })
    this.#greetings = new Handshakes(identity, configOf(flags), () => this.replica)
    this.#greetings.start(log)
    this.#remotes = this.replica.members.remotes()
    site.note(`${machine.name} is ${identity.memberId} of founding ${state.roster.founding}`)
    driver.start(this.replica)
    process.every(TEND_MS, () => this.#tend())
  }

  /** Names the cluster whose data it holds. */
  get founding(): string {
    return this.replica.members.bindings.data.founding
  }

  get votes(): boolean {
    return this.replica.members.membership.voters.includes(this.replica.id)
  }

  listing(): ClusterListing {
    const members = this.replica.store.members.list().map((member) => ({ ...member, id: memberId(member.id) }))
    return { clusterId: this.clusterId, members, bindings: this.replica.members.bindings.data }
  }

  async giveSeat(wish: JoinRequest): Promise<JoinResponse> {
    if (wish.clusterId !== this.clusterId) return { kind: 'retryLater', reason: 'another cluster' }
    const { site, machine } = this.#parts
    const isConnected = (id: MemberId): boolean => this.#stream(id) !== undefined
    return handleJoinRequest({ replica: this.replica, isConnected, log: site.logOf(machine.name) }, wish)
  }

  end(): void {
    this.#greetings.stop()
  }

  #tend(): void {
    const { machine, process } = this.#parts
    const { replica } = this
    const { id, store, members } = replica
    machine.past = {
      ...this.#greetings.identity,
      founding: this.founding,
      members: store.members.list(),
    }
    if (!members.receivesLog(id)) machine.exit('it was removed')
    const isGreeting = ++this.#rounds % GREET_EVERY === 0
    for (const [other, urls] of new Map([...this.#guests, ...this.#remotes])) {
      if (process.isOver) return
      const stream = this.#stream(other)
      if (stream === undefined) this.#dial(other, urls)
      else if (isGreeting) this.#greet(stream.to, other)
    }
    if (process.isOver || this.#isBusy) return
    const over = (): void => {
      this.#isBusy = false
    }
    if (!this.isServing) {
      this.#isBusy = true
      replica.quorumRead((refused) => {
        this.isServing = refused === undefined
        over()
      })
    } else if (store.members.get(id)?.clientURLs.length === 0) {
      this.#isBusy = true
      const { name } = machine
      replica.write({ kind: 'putMember', id, peerUrls: undefined, name, clientUrls: [`http://${name}`] }, over)
    }
  }

  #dial(id: MemberId, urls: readonly string[]): void {
    const { site, machine } = this.#parts
    for (const url of urls) {
      const to = site.reach(machine, url)?.running
      if (to === undefined || !this.#greet(to, id)) continue
      this.#streams.set(id, { to, freeAtMs: 0 })
      this.replica.members.markReached(id, url)
      this.replica.onConnected()
      return
    }
  }

  /** Whether `other` accepts our handshake for `id`. */
  #greet(other: Running, id: MemberId): boolean {
    const { store, members } = other.replica
    const { identity, checkBindings, onHandshake } = other.#greetings
    const membership: HandshakeMembership = {
      ...{ checkBindings, onHandshake },
      isMember: (one) => members.receivesLog(one),
      isRemoved: (one) => store.members.isRemoved(one) && !members.receivesLog(one),
    }
    const greeting = checkHandshakeRequest(handshakeRequestHeaders(this.#greetings.identity, id), identity, membership)
    if ('from' in greeting && greeting.unknownPeerUrls !== undefined)
      other.#guests.set(greeting.from, greeting.unknownPeerUrls)
    if ('code' in greeting && greeting.code === 'MUSTER_PEER_REMOVED' && !this.#parts.process.isOver) {
      this.#parts.machine.exit('it was turned away')
    }
    return 'from' in greeting && !this.#parts.process.isOver
  }

  #stream(id: MemberId): Stream | undefined {
    const stream = this.#streams.get(id)
    if (stream !== undefined && this.#isLinked(stream.to)) return stream
    this.#streams.delete(id)
    return undefined
  }

  #isLinked(other: Running): boolean {
    const { site, machine } = this.#parts
    const { members, store } = other.replica
    const isLetGo = store.members.isRemoved(this.replica.id) && !members.receivesLog(this.replica.id)
    return !other.#parts.process.isOver && !isLetGo && site.isLinked(machine, other.#parts.machine)
  }

  #send(messages: readonly Message[]): void {
    const { site, process } = this.#parts
    const { timeline } = site
    for (const [id, frame] of Map.groupBy(messages, ({ to }) => to)) {
      const stream = this.#stream(id)
      if (stream === undefined) {
        const unsent = frame.filter((message) => message.kind === 'propose')
        process.nextPass(() => this.replica.onUnreachable(id, unsent))
        continue
      }
      stream.freeAtMs = Math.max(stream.freeAtMs, timeline.nowMs + site.delayMs())
      timeline.in(stream.freeAtMs - timeline.nowMs, () => {
        if (this.#isLinked(stream.to)) stream.to.replica.receive(frame)
      })
    }
  }

  async #sendSnapshot(id: MemberId, offer: InstallSnapshot): Promise<void> {
    const { site, process } = this.#parts
    const pause = (ms: number): Promise<false> => new Promise((resolve) => process.after(ms, () => resolve(false)))
    await pause(site.delayMs())
    const outgoing = await this.#driver.openSnapshot(offer)
    const to = this.#stream(id)?.to
    const isAccepted = outgoing !== undefined && to !== undefined && this.#greet(to, id)
    // The receiver may end while it stages.
    const isStaged =
      isAccepted && (await Promise.race([to.#driver.stageSnapshot(outgoing.message, outgoing.chunks), pause(200)]))
    await pause(site.delayMs())
    this.replica.onSnapshotSent(id, isStaged)
  }
}

function configOf({ name, peerUrls, initialCluster }: StartFlags): Config {
  const endpoints = (urls: readonly string[]) => urls.map((href) => ({ href }))
  return {
    ...{ name, heartbeatIntervalMs: 100, electionTimeoutMs: 1000, initialAdvertisePeerUrls: endpoints(peerUrls) },
    initialCluster: initialCluster.map((member) => ({ name: member.name, peerUrls: endpoints(member.peerUrls) })),
  } as unknown as Config
}
