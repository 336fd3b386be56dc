/**
 * The search for a seat, on the true network.
 *
 * Owns: the ports of `replica/admission/join-loop.ts`: timeouts, and the peer port of a founder that waits. Leaves to
 * `replica/admission/` every decision.
 */

import { randomBytes } from 'node:crypto'
import { setTimeout as wait } from 'node:timers/promises'
import { BootstrapListener } from '../../peer/bootstrap-listener.ts'
import { sendBootstrapStatus } from '../../peer/bootstrap-status.ts'
import { sendJoinRequest } from '../../peer/join.ts'
import { probePeer } from '../../peer/listing.ts'
import type { PeerTls } from '../../peer/options.ts'
import type { Log } from '../../platform/logger.ts'
import type { BootstrapStatus } from '../../replica/admission/bootstrap-config.ts'
import type { AddressedJoinRequest } from '../../replica/admission/decide.ts'
import type { StartFlags } from '../../replica/admission/enroll.ts'
import type { JoinLoopPorts } from '../../replica/admission/join-loop.ts'
import type { JoinResponse, PeerProbeResult } from '../../replica/admission/types.ts'
import type { Config } from '../config/config.ts'
import { listenAll } from './listen.ts'
import { waitsForAdmission } from './wait-reasons.ts'

/** How long a member may take to say who is in the cluster, milliseconds. */
const LOOK_MS_MAX = 5000
/** Once one has answered, the others have so long to say that they know better. Milliseconds. */
const GRACE_MS = 1000
/** The same for a seat: two changes of the members, each of which may have to wait for a leader. */
const SEAT_MS_MAX = 30_000

export interface SearchParts {
  readonly config: Config
  readonly tls: PeerTls | undefined
  readonly log: Log
  /** Ends the search with its reason. */
  readonly signal?: AbortSignal | undefined
  /** Called while this member waits for others, with a reason from `wait-reasons.ts`. */
  readonly onWait?: ((reason: string) => void) | undefined
}

/** The id of a disk or a founding. */
export function randomId(): string {
  return randomBytes(12).toString('hex')
}

export function startFlags(config: Config): StartFlags {
  const hrefs = (urls: Config['initialAdvertisePeerUrls']): readonly string[] => urls.map(({ href }) => href)
  return {
    name: config.name,
    peerUrls: hrefs(config.initialAdvertisePeerUrls),
    initialCluster: config.initialCluster.map(({ name, peerUrls }) => ({ name, peerUrls: hrefs(peerUrls) })),
    initialClusterState: config.initialClusterState,
    token: config.initialClusterToken,
    mayRejoin: config.damagedData === 'rejoin',
  }
}

/** Whoever made it closes it, before the member's own peer port opens. */
export class SeatSearch implements JoinLoopPorts {
  readonly log: Log
  readonly randomId = randomId
  readonly #parts: SearchParts
  #port: BootstrapListener | undefined
  #applicant: BootstrapStatus | undefined

  constructor(parts: SearchParts) {
    this.#parts = parts
    this.log = parts.log
  }

  async probe(urls: readonly string[]): Promise<readonly PeerProbeResult[]> {
    const enough = new AbortController()
    const over = this.#or(enough.signal)
    let grace: NodeJS.Timeout | undefined
    const answers = await Promise.all(
      urls.map(async (url) => {
        const answer = await probePeer(url, this.#parts.tls, LOOK_MS_MAX, over)
        if (!('silence' in answer)) grace ??= setTimeout(() => enough.abort(), GRACE_MS)
        return answer
      }),
    )
    clearTimeout(grace)
    this.#parts.signal?.throwIfAborted()
    // A member also probes its own URLs, to detect a second process there.
    const { peerUrls } = startFlags(this.#parts.config)
    const ofOthers = answers.filter(({ url }) => !peerUrls.includes(url))
    if (ofOthers.length > 0) this.#parts.onWait?.(waitsForAdmission(ofOthers))
    return answers
  }

  request({ url, joinRequest }: AddressedJoinRequest): Promise<JoinResponse> {
    const signal = this.#or(AbortSignal.timeout(SEAT_MS_MAX))
    return sendJoinRequest(url, joinRequest, this.#parts.tls, signal).catch((error: Error) => ({
      kind: 'notNow',
      reason: error.message,
    }))
  }

  async publishStatus(applicant: BootstrapStatus | undefined): Promise<void> {
    if (applicant === undefined) return this.close()
    this.#applicant = applicant
    if (this.#port !== undefined) return
    const port = new BootstrapListener(
      (_, response) => sendBootstrapStatus(response, this.#applicant ?? applicant),
      this.#parts.tls,
    )
    this.#port = port
    const listen = (urls: readonly URL[]): Promise<void> => port.listen(...urls)
    await listenAll(this.#parts.config.listenPeerUrls, listen, this.log)
  }

  async pause(ms: number): Promise<void> {
    const { signal } = this.#parts
    await wait(ms, undefined, signal && { signal }).catch(() => signal?.throwIfAborted())
  }

  async close(): Promise<void> {
    await this.#port?.close()
    this.#port = undefined
  }

  #or(signal: AbortSignal): AbortSignal {
    const own = this.#parts.signal
    return own === undefined ? signal : AbortSignal.any([signal, own])
  }
}
