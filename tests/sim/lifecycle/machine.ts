/**
 * One simulated machine: an address, a data directory, and at times a running process.
 *
 * Runs the startup steps in the same order as `server/start/open-data.ts` and `server/start/start-state.ts`, with the real `admission/`
 * code on simulated interfaces. `running.ts` handles the member once it has started.
 */
import type { Storage } from '../../../src/disk/storage.ts'
import { isMember } from '../../../src/raft/membership.ts'
import type { BootstrapStatus } from '../../../src/replica/admission/bootstrap-config.ts'
import { enroll, joiningMemberOf, type LostMemberInfo, type StartFlags } from '../../../src/replica/admission/enroll.ts'
import { type JoinLoopPorts, runJoinLoop } from '../../../src/replica/admission/join-loop.ts'
import type { JoinResponse, PeerProbeResult } from '../../../src/replica/admission/types.ts'
import { saveState } from '../../../src/replica/saving/save-state.ts'
import {
  type ForceFlags,
  forcedClusterMetadata,
  isNewClusterForced,
  toSingleMemberCluster,
} from '../../../src/replica/start/force-new-cluster.ts'
import type { StartState } from '../../../src/server/start/start-state.ts'
import { SurvivingCopy } from '../checkers/surviving-copy.ts'
import { SimDisk } from '../disk.ts'
import { SimProcess } from '../process.ts'
import { Running } from './running.ts'
import type { Site } from './site.ts'

/** The product's pauses are for a second of election timeout, which is five times ours. */
const TIME_SCALE = 0.2
const REQUEST_MS_MAX = 1500

export class Machine {
  readonly name: string
  url: string
  disk: SimDisk
  /** `cluster.json`. */
  past: LostMemberInfo | undefined
  isDamaged = false
  /** They stay until the operator takes them away. */
  force: ForceFlags = { forceNewCluster: false, forceNewClusterFrom: '' }
  copy = new SurvivingCopy()
  running: Running | undefined
  /** It has been seen to vote, with the disk that it has now. */
  isSound = false
  readonly #site: Site
  #process: SimProcess | undefined
  #applicant: BootstrapStatus | undefined
  #lives = 0
  #moves = 0

  constructor(site: Site, name: string) {
    this.#site = site
    this.name = name
    this.url = `http://${name}-0`
    this.disk = this.#newDisk()
  }

  get isUp(): boolean {
    return this.#process !== undefined
  }

  /** Whether it is at one of these URLs, or has been. */
  owns(urls: readonly string[]): boolean {
    return urls.some((url) => url.startsWith(`http://${this.name}-`))
  }

  move(): void {
    this.stop()
    this.url = `http://${this.name}-${++this.#moves}`
  }

  /** `database` leaves `cluster.json`; `damage` leaves everything, but unreadable. */
  lose(what: 'disk' | 'database' | 'damage'): void {
    this.stop()
    this.isSound = false
    this.copy = new SurvivingCopy()
    this.isDamaged = what === 'damage'
    this.disk = this.#newDisk()
    if (what === 'disk') this.past = undefined
  }

  start(flags: StartFlags): void {
    if (this.isUp) return
    const site = this.#site
    const process = new SimProcess(site.timeline, site.random, 1)
    this.#process = process
    site.note(`${this.name} starts at ${this.url} (${flags.initialClusterState}${flags.mayRejoin ? ', rejoin' : ''})`)
    this.#stateOf(process, flags)
      .then((state) => {
        if (process.isOver) return
        this.#applicant = undefined
        if (typeof state === 'string') this.exit(state)
        else this.running = new Running({ site, machine: this, process, flags, state, life: ++this.#lives })
      })
      .catch(site.fail)
  }

  /** The power fails. */
  stop(): void {
    if (this.#process === undefined) return
    this.#process.end()
    this.#process = undefined
    this.#applicant = undefined
    this.running?.end()
    this.running = undefined
    this.disk.crash()
  }

  exit(why: string): void {
    this.#site.note(`${this.name} exits: ${why}`)
    this.stop()
  }

  /** @returns why it does not start, if so. */
  async #stateOf(process: SimProcess, flags: StartFlags): Promise<(StartState & { readonly disk: Storage }) | string> {
    const ports = this.#ports(process)
    const { past } = this
    let hadData = past !== undefined
    if (this.isDamaged) {
      if (!flags.mayRejoin) return 'its data are damaged'
      const damaged = { contents: 'damaged', formerMember: past } as const
      const found = await runJoinLoop(
        joiningMemberOf(flags, damaged),
        { disk: ports.randomId() },
        async () => {},
        ports,
      )
      if (found.kind === 'rejected') return found.code
      this.isDamaged = false
      hadData = true
    }
    const disk = await this.disk.open(process)
    const options = { history: this.#site.settings.history, historyReader: disk, nextPass: process.nextPass }
    const state = await disk.load(options)
    if (state === undefined) {
      if (hadData && !flags.mayRejoin) return 'its data are lost'
      const found = await enroll(
        disk,
        flags,
        hadData ? { contents: 'lost', formerMember: past } : { contents: 'nothing' },
        options,
        ports,
      )
      return found.kind === 'rejected'
        ? found.code
        : { raft: found.raft, store: found.store, roster: found.bindings, disk }
    }
    const { raft, store } = state
    if (!process.isOver) this.copy.found(this.name, store)
    const { memberId } = raft.identity
    if (store.members.isRemoved(memberId) && !isMember(raft.membership, memberId)) return 'it was removed'
    if (isNewClusterForced(this.force, raft.identity.clusterId, disk.metadata)) {
      const alone = toSingleMemberCluster(raft, store, flags.peerUrls, this.#site.timeline.nowMs)
      const facts = forcedClusterMetadata(this.force, memberId, ports.randomId)
      await saveState(disk, { raft: alone, store }, facts)
      return { raft: alone, store, disk, roster: facts.roster }
    }
    const { roster } = disk.metadata
    if (roster !== undefined) return { raft, store, disk, roster }
    const found = await enroll(disk, flags, { contents: 'backup', restored: { raft, store } }, options, ports)
    return found.kind === 'rejected'
      ? found.code
      : { raft: found.raft, store: found.store, roster: found.bindings, disk }
  }

  #ports(process: SimProcess): JoinLoopPorts {
    const site = this.#site
    const pause = (ms: number): Promise<void> => new Promise((resolve) => process.after(ms, resolve))
    const lookAt = async (url: string): Promise<PeerProbeResult> => {
      await pause(site.delayMs())
      const other = site.reach(this, url)
      const listing = other?.running?.listing()
      const applicant = other === undefined ? undefined : other.#applicant
      // What it says is out of date when it arrives.
      await pause(site.delayMs())
      return listing ? { url, listing } : applicant ? { url, applicant } : { url, silence: `no answer from ${url}` }
    }
    return {
      probe: (urls) => Promise.all(urls.map(lookAt)),
      sendJoinRequest: async ({ url, joinRequest }) => {
        await pause(site.delayMs())
        const lost: JoinResponse = { kind: 'retryLater', reason: `no answer from ${url}` }
        const giving = site.reach(this, url)?.running?.giveSeat(joinRequest) ?? lost
        const answer = await Promise.race([giving, pause(REQUEST_MS_MAX).then(() => lost)])
        await pause(site.delayMs())
        return site.random.chance(0.1) ? lost : answer
      },
      publishStatus: async (applicant) => {
        if (!process.isOver) this.#applicant = applicant
      },
      sleep: (ms) => pause(ms * TIME_SCALE),
      monotonicMs: () => site.timeline.nowMs / TIME_SCALE,
      randomId: () => site.randomId(),
      log: site.logOf(this.name),
    }
  }

  #newDisk(): SimDisk {
    const { timeline, random } = this.#site
    return new SimDisk({ timeline, random, latencyMs: () => random.between(0.2, 4) })
  }
}
