/**
 * A member with the data of an etcd cluster of several goes on with the others.
 *
 * Owns: waiting for them at the peer port, until they have agreed whose data go on (`takeover-paxos.ts`). That member founds the cluster of
 * muster's, with all ids, names and indexes, and the others take their places in it and are sent everything. What is promised is on the
 * disk before anybody hears of it, and this may be cut short anywhere: the next start goes on.
 */

import { setTimeout as wait } from 'node:timers/promises'
import { TakeoverError } from '../../disk/etcd/errors.ts'
import type { EtcdData } from '../../disk/etcd/read-etcd.ts'
import { membersOf } from '../../disk/etcd/rows.ts'
import { readAcceptorState, writeTakeoverFile } from '../../disk/etcd/takeover-file.ts'
import {
  callTakeoverPeer,
  createTakeoverListener,
  type RunningMember,
  type TakeoverAcceptorState,
  type TakeoverChoice,
  type TakeoverRequest,
  type TakeoverStatus,
} from '../../peer/etcd-takeover.ts'
import type { PeerListedMember, PeerTls } from '../../peer/options.ts'
import type { Log } from '../../platform/logger.ts'
import { type MemberId, memberId } from '../../raft/types.ts'
import { isMajority, promiseOrAccept } from '../../replica/admission/paxos.ts'
import { alreadyBootstrappedRejection, memberRemovedRejection } from '../../replica/admission/rejections.ts'
import type { ClusterListing } from '../../replica/admission/types.ts'
import type { Config } from '../config/config.ts'
import { MemberError } from '../errors.ts'
import { listenAll } from './listen.ts'
import type { SearchParts } from './seat-search.ts'
import { agree, farthest, isLike } from './takeover-paxos.ts'
import { WAITS_FOR_TAKEOVER } from './wait-reasons.ts'

/** How long a member may take to answer, milliseconds: it has a promise to write. */
const ANSWER_MS_MAX = 2000
/** Wait between rounds, milliseconds. Up to twice as long, so that two that try at once do not go on doing so. */
const RETRY_MS = 300
/** The same reasons are told again after so many rounds. */
const SILENT_ROUNDS = 60

export interface FoundingParts extends Pick<SearchParts, 'onWait'> {
  readonly data: EtcdData
  readonly config: Config
  readonly tls: PeerTls | undefined
  readonly log: Log
  /** Ends the wait with its reason. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Waits until it is certain how this member goes on, however long that takes.
 *
 * @returns The cluster in which its place is; undefined when it is the founder.
 * @throws MemberError or TakeoverError when it has no place there.
 */
export async function placeOf(parts: FoundingParts): Promise<ClusterListing | undefined> {
  const { config, tls, log } = parts
  const founding = new Founding(parts, (await readAcceptorState(config.dataDir)) as TakeoverAcceptorState | undefined)
  const server = createTakeoverListener(founding, tls)
  try {
    const listen = (urls: readonly URL[]): Promise<void> => server.listen(...urls)
    await listenAll(config.listenPeerUrls, listen, log)
    let told = ''
    for (let round = 0; ; round += 1) {
      parts.signal?.throwIfAborted()
      const came = await founding.round()
      if (came === 'founder') return undefined
      if ('listing' in came) return came.listing
      parts.onWait?.(WAITS_FOR_TAKEOVER)
      const reasons = came.waitsFor.join('; ') || 'they have not agreed yet'
      if (reasons !== told || round % SILENT_ROUNDS === 0) {
        log.warn(
          {},
          `these data are those of one member of ${founding.members.length}: it waits for others: ${reasons}`,
        )
      }
      told = reasons
      await wait(RETRY_MS * (1 + Math.random()))
    }
  } finally {
    await server.close()
    // The caller writes the same file next, and has to find the last promise in it.
    await founding.written()
  }
}

type Round = 'founder' | { readonly listing: ClusterListing } | { readonly waitsFor: readonly string[] }

class Founding {
  readonly members: readonly PeerListedMember[]
  readonly #parts: FoundingParts
  #pledge: TakeoverAcceptorState
  /** One promise is written after the other. */
  #writing: Promise<unknown> = Promise.resolve()

  constructor(parts: FoundingParts, pledge: TakeoverAcceptorState = {}) {
    this.#parts = parts
    this.#pledge = pledge
    this.members = membersOf(parts.data).map((member) => ({ ...member, id: memberId(member.id) }))
  }

  readonly standing = (): TakeoverStatus => {
    const { clusterId, memberId: id, voters, term, index, commitIndex } = this.#parts.data
    const rest = { clusterId, term, index, commitIndex, pledge: this.#pledge }
    return { memberId: memberId(id), voters: voters.map(memberId), ...rest }
  }

  hear(request: TakeoverRequest): Promise<TakeoverStatus> {
    const heard = this.#writing.then(async () => {
      const pledge = promiseOrAccept(this.#pledge, request.ballot, request.choice)
      if (pledge !== this.#pledge) await writeTakeoverFile(this.#parts.config.dataDir, this.#parts.data, pledge)
      this.#pledge = pledge
      return this.standing()
    })
    this.#writing = heard.catch(() => {})
    return heard
  }

  /** Resolves when all that was heard so far is on the disk, or has failed. */
  async written(): Promise<void> {
    await this.#writing
  }

  /** Looks who is there, and tries to agree with them where that is up to this member. */
  async round(): Promise<Round> {
    const own = this.standing()
    const waitsFor: string[] = []
    const waiting: TakeoverStatus[] = [own]
    const others = this.members.filter(({ id }) => id !== own.memberId)
    const answers = await Promise.all(others.map((member) => this.#ask(member, undefined)))
    for (const [at, answer] of answers.entries()) {
      const name = this.#nameOf((others[at] as PeerListedMember).id)
      if (answer instanceof Error) waitsFor.push(`${name} (${answer.message})`)
      else if ('listing' in answer) {
        const misfit = this.#misfit(answer)
        if (misfit === undefined) {
          checkPlace(answer.listing, own.memberId)
          return answer
        }
        waitsFor.push(`${name} (${misfit})`)
      } else if (isLike(own, answer)) waiting.push(answer)
      else waitsFor.push(`${name} (its etcd knew other members: start the etcds once more, until they agree)`)
    }
    const best = farthest(waiting)
    const isChosen = waiting.some(({ pledge }) => pledge.accepted?.founder === own.memberId)
    if (!isMajority(waiting, own.voters.length)) return { waitsFor }
    const choice = best === own || isChosen ? await this.#agree(own, waiting) : undefined
    if (choice?.founder === own.memberId) return 'founder'
    const first = choice?.founder ?? best.memberId
    if (first !== own.memberId) waitsFor.push(`${this.#nameOf(first)} has the latest data, and goes first`)
    return { waitsFor }
  }

  #nameOf(id: MemberId): string {
    return this.members.find((member) => member.id === id)?.name || id
  }

  async #agree(own: TakeoverStatus, waiting: readonly TakeoverStatus[]): Promise<TakeoverChoice | undefined> {
    try {
      return await agree(own, waiting, async (id, request) => {
        if (id === own.memberId) return this.hear(request)
        const member = this.members.find((other) => other.id === id)
        const answer = member === undefined ? undefined : await this.#ask(member, request)
        return answer === undefined || answer instanceof Error || 'listing' in answer ? undefined : answer
      })
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      const sentence = `cannot take over etcd's data: ${error.message}; see docs/errors.md`
      throw new TakeoverError('MUSTER_ETCD_DATA_UNSUITABLE', sentence, error)
    }
  }

  async #ask(
    member: PeerListedMember,
    request: TakeoverRequest | undefined,
  ): Promise<TakeoverStatus | RunningMember | Error> {
    let reason = new Error('it has no peer URLs')
    for (const url of member.peerURLs) {
      try {
        return await callTakeoverPeer(url, request, this.#parts.tls, ANSWER_MS_MAX)
      } catch (error) {
        reason = error instanceof Error ? error : new Error(String(error))
      }
    }
    return reason
  }

  /** Why the cluster in which another member runs is not the one that goes on with these data. */
  #misfit({ listing: { clusterId }, appliedIndex }: RunningMember): string | undefined {
    const own = this.standing()
    if (clusterId !== own.clusterId) return `it runs in cluster ${clusterId}, and this is ${own.clusterId}`
    if (appliedIndex >= own.commitIndex) return undefined
    return appliedIndex === 0 ? 'it waits for the data itself' : 'it runs without the data of etcd: start it on them'
  }
}

/** @throws MemberError */
function checkPlace(listing: ClusterListing, self: MemberId): void {
  const listed = listing.members.find(({ id }) => id === self)
  if (listed?.clientURLs.length === 0) return
  const { code, sentence } = listed === undefined ? memberRemovedRejection() : alreadyBootstrappedRejection(self)
  throw new MemberError(code, sentence)
}
