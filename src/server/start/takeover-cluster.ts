/**
 * Coordinates the takeover of an etcd cluster with several members.
 *
 * Each member waits on its peer port until the members have agreed whose data to continue from (`takeover-paxos.ts`). That member
 * (`founder` in the messages) bootstraps the muster cluster with the same ids, names and indexes. The others join it under their old ids
 * and receive all data. The Paxos acceptor state (`pledge` in the messages) is written to disk before it is sent, so the takeover may be
 * interrupted anywhere and resumes at the next start.
 */

import { setTimeout as wait } from 'node:timers/promises'
import { TakeoverError } from '../../disk/etcd/errors.ts'
import type { EtcdData } from '../../disk/etcd/read-etcd.ts'
import { membersOf } from '../../disk/etcd/rows.ts'
import { readAcceptorState, writeTakeoverFile } from '../../disk/etcd/takeover-file.ts'
import {
  callTakeoverPeer,
  createTakeoverListener,
  type TakeoverAcceptorState,
  type TakeoverChoice,
  type TakeoverFinishedPeer,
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
import type { AdmissionParts } from './admission-network.ts'
import { listenAll } from './listen.ts'
import { hasSameVoters, mostUpToDate, runPaxosRound } from './takeover-paxos.ts'
import { TAKEOVER_WAIT_REASON } from './wait-reasons.ts'

/** The timeout for a peer's reply, which includes writing a promise to disk. */
const REPLY_TIMEOUT_MS = 2000
/** The delay between rounds. Random jitter makes it up to twice as long, so that two proposers do not keep colliding. */
const RETRY_MS = 300
/** Unchanged reasons for waiting are logged again after this many rounds. */
const LOG_EVERY_ROUNDS = 60

export interface TakeoverParts extends Pick<AdmissionParts, 'onWait'> {
  readonly data: EtcdData
  readonly config: Config
  readonly tls: PeerTls | undefined
  readonly log: Log
  /** Aborts the wait with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Waits without a timeout until this member's role in the takeover is decided.
 *
 * @returns The cluster to join, or undefined if this member was chosen to bootstrap it.
 * @throws MemberError or TakeoverError if this member cannot be part of that cluster.
 */
export async function negotiateTakeover(parts: TakeoverParts): Promise<ClusterListing | undefined> {
  const { config, tls, log } = parts
  const participant = new TakeoverParticipant(
    parts,
    (await readAcceptorState(config.dataDir)) as TakeoverAcceptorState | undefined,
  )
  const server = createTakeoverListener(participant, tls)
  try {
    const listen = (urls: readonly URL[]): Promise<void> => server.listen(...urls)
    await listenAll(config.listenPeerUrls, listen, log)
    let loggedReasons = ''
    for (let round = 0; ; round += 1) {
      parts.signal?.throwIfAborted()
      const result = await participant.runRound()
      if (result === 'chosen') return undefined
      if ('listing' in result) return result.listing
      parts.onWait?.(TAKEOVER_WAIT_REASON)
      const reasons = result.waitReasons.join('; ') || 'they have not agreed yet'
      if (reasons !== loggedReasons || round % LOG_EVERY_ROUNDS === 0) {
        log.warn(
          {},
          `these data are those of one member of ${participant.members.length}: it waits for others: ${reasons}`,
        )
      }
      loggedReasons = reasons
      await wait(RETRY_MS * (1 + Math.random()))
    }
  } finally {
    await server.close()
    // The caller writes the same file next, and must find the last promise in it.
    await participant.flush()
  }
}

type RoundResult = 'chosen' | { readonly listing: ClusterListing } | { readonly waitReasons: readonly string[] }

class TakeoverParticipant {
  readonly members: readonly PeerListedMember[]
  readonly #parts: TakeoverParts
  #acceptorState: TakeoverAcceptorState
  /** Serializes the writes of promises. */
  #writing: Promise<unknown> = Promise.resolve()

  constructor(parts: TakeoverParts, acceptorState: TakeoverAcceptorState = {}) {
    this.#parts = parts
    this.#acceptorState = acceptorState
    this.members = membersOf(parts.data).map((member) => ({ ...member, id: memberId(member.id) }))
  }

  readonly status = (): TakeoverStatus => {
    const { clusterId, memberId: id, voters, term, index, commitIndex } = this.#parts.data
    const rest = { clusterId, term, index, commitIndex, pledge: this.#acceptorState }
    return { memberId: memberId(id), voters: voters.map(memberId), ...rest }
  }

  handleRequest(request: TakeoverRequest): Promise<TakeoverStatus> {
    const handled = this.#writing.then(async () => {
      const acceptorState = promiseOrAccept(this.#acceptorState, request.ballot, request.choice)
      if (acceptorState !== this.#acceptorState)
        await writeTakeoverFile(this.#parts.config.dataDir, this.#parts.data, acceptorState)
      this.#acceptorState = acceptorState
      return this.status()
    })
    this.#writing = handled.catch(() => {})
    return handled
  }

  /** Resolves when the writes for all requests received so far have completed or failed. */
  async flush(): Promise<void> {
    await this.#writing
  }

  /** Polls the other members, and runs Paxos if this member is the one to propose. */
  async runRound(): Promise<RoundResult> {
    const own = this.status()
    const waitReasons: string[] = []
    const statuses: TakeoverStatus[] = [own]
    const others = this.members.filter(({ id }) => id !== own.memberId)
    const replies = await Promise.all(others.map((member) => this.#send(member, undefined)))
    for (const [at, reply] of replies.entries()) {
      const name = this.#nameOf((others[at] as PeerListedMember).id)
      if (reply instanceof Error) waitReasons.push(`${name} (${reply.message})`)
      else if ('listing' in reply) {
        const mismatch = this.#mismatchReason(reply)
        if (mismatch === undefined) {
          assertMayJoin(reply.listing, own.memberId)
          return reply
        }
        waitReasons.push(`${name} (${mismatch})`)
      } else if (hasSameVoters(own, reply)) statuses.push(reply)
      else waitReasons.push(`${name} (its etcd knew other members: start the etcds once more, until they agree)`)
    }
    const best = mostUpToDate(statuses)
    const isChosen = statuses.some(({ pledge: acceptorState }) => acceptorState.accepted?.founder === own.memberId)
    if (!isMajority(statuses, own.voters.length)) return { waitReasons }
    const choice = best === own || isChosen ? await this.#runPaxos(own, statuses) : undefined
    if (choice?.founder === own.memberId) return 'chosen'
    const chosenId = choice?.founder ?? best.memberId
    if (chosenId !== own.memberId) waitReasons.push(`${this.#nameOf(chosenId)} has the latest data, and goes first`)
    return { waitReasons }
  }

  #nameOf(id: MemberId): string {
    return this.members.find((member) => member.id === id)?.name || id
  }

  async #runPaxos(own: TakeoverStatus, statuses: readonly TakeoverStatus[]): Promise<TakeoverChoice | undefined> {
    try {
      return await runPaxosRound(own, statuses, async (id, request) => {
        if (id === own.memberId) return this.handleRequest(request)
        const member = this.members.find((other) => other.id === id)
        const reply = member === undefined ? undefined : await this.#send(member, request)
        return reply === undefined || reply instanceof Error || 'listing' in reply ? undefined : reply
      })
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      const sentence = `cannot take over etcd's data: ${error.message}; see docs/errors.md`
      throw new TakeoverError('MUSTER_ETCD_DATA_UNSUITABLE', sentence, error)
    }
  }

  async #send(
    member: PeerListedMember,
    request: TakeoverRequest | undefined,
  ): Promise<TakeoverStatus | TakeoverFinishedPeer | Error> {
    let reason = new Error('it has no peer URLs')
    for (const url of member.peerURLs) {
      try {
        return await callTakeoverPeer(url, request, this.#parts.tls, REPLY_TIMEOUT_MS)
      } catch (error) {
        reason = error instanceof Error ? error : new Error(String(error))
      }
    }
    return reason
  }

  /** Returns why another member's running cluster is not the continuation of these data, or undefined if it is. */
  #mismatchReason({ listing: { clusterId }, appliedIndex }: TakeoverFinishedPeer): string | undefined {
    const own = this.status()
    if (clusterId !== own.clusterId) return `it runs in cluster ${clusterId}, and this is ${own.clusterId}`
    if (appliedIndex >= own.commitIndex) return undefined
    return appliedIndex === 0 ? 'it waits for the data itself' : 'it runs without the data of etcd: start it on them'
  }
}

/** @throws MemberError */
function assertMayJoin(listing: ClusterListing, self: MemberId): void {
  const listed = listing.members.find(({ id }) => id === self)
  if (listed?.clientURLs.length === 0) return
  const { code, message } = listed === undefined ? memberRemovedRejection() : alreadyBootstrappedRejection(self)
  throw new MemberError(code, message)
}
