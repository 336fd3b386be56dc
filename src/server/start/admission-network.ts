/**
 * The real network for admission, the phase in which a member bootstraps or joins a cluster.
 *
 * It implements the interface of `replica/admission/join-loop.ts`, with timeouts, and listens on the peer port while an initial member
 * waits for the others. `replica/admission/` makes all decisions.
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
import { systemClock } from '../clock.ts'
import type { Config } from '../config/config.ts'
import { listenAll } from './listen.ts'
import { admissionWaitReason } from './wait-reasons.ts'

/** The timeout for fetching the member list from a peer. */
const PROBE_TIMEOUT_MS = 5000
/** After the first reply, the other peers have this long to reply with newer information. */
const GRACE_MS = 1000
/** The timeout of a join request. It may take two membership changes, each of which may have to wait for a leader. */
const JOIN_TIMEOUT_MS = 30_000

export interface AdmissionParts {
  readonly config: Config
  readonly tls: PeerTls | undefined
  readonly log: Log
  /** Aborts the admission with the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /** Called while this member waits for others, with a reason from `wait-reasons.ts`. */
  readonly onWait?: ((reason: string) => void) | undefined
}

/** A random id for a data directory or a cluster incarnation. */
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

/** The caller must close it before the member's own peer listener opens. */
export class AdmissionNetwork implements JoinLoopPorts {
  readonly log: Log
  readonly randomId = randomId
  readonly monotonicMs = systemClock.monotonicMs
  readonly #parts: AdmissionParts
  #listener: BootstrapListener | undefined
  #status: BootstrapStatus | undefined

  constructor(parts: AdmissionParts) {
    this.#parts = parts
    this.log = parts.log
  }

  async probe(urls: readonly string[]): Promise<readonly PeerProbeResult[]> {
    const graceController = new AbortController()
    const signal = this.#withAbortSignal(graceController.signal)
    let graceTimer: NodeJS.Timeout | undefined
    const replies = await Promise.all(
      urls.map(async (url) => {
        const reply = await probePeer(url, this.#parts.tls, PROBE_TIMEOUT_MS, signal)
        if (!('silence' in reply)) graceTimer ??= setTimeout(() => graceController.abort(), GRACE_MS)
        return reply
      }),
    )
    clearTimeout(graceTimer)
    this.#parts.signal?.throwIfAborted()
    // A member also probes its own URLs, to detect a second process there.
    const { peerUrls } = startFlags(this.#parts.config)
    const otherReplies = replies.filter(({ url }) => !peerUrls.includes(url))
    if (otherReplies.length > 0) this.#parts.onWait?.(admissionWaitReason(otherReplies))
    return replies
  }

  sendJoinRequest({ url, joinRequest }: AddressedJoinRequest): Promise<JoinResponse> {
    const signal = this.#withAbortSignal(AbortSignal.timeout(JOIN_TIMEOUT_MS))
    return sendJoinRequest(url, joinRequest, this.#parts.tls, signal).catch((error: Error) => ({
      kind: 'retryLater',
      reason: error.message,
    }))
  }

  async publishStatus(status: BootstrapStatus | undefined): Promise<void> {
    if (status === undefined) return this.close()
    this.#status = status
    if (this.#listener !== undefined) return
    const listener = new BootstrapListener(
      (_, response) => sendBootstrapStatus(response, this.#status ?? status),
      this.#parts.tls,
    )
    this.#listener = listener
    const listen = (urls: readonly URL[]): Promise<void> => listener.listen(...urls)
    await listenAll(this.#parts.config.listenPeerUrls, listen, this.log)
  }

  async sleep(ms: number): Promise<void> {
    const { signal } = this.#parts
    await wait(ms, undefined, signal && { signal }).catch(() => signal?.throwIfAborted())
  }

  async close(): Promise<void> {
    await this.#listener?.close()
    this.#listener = undefined
  }

  #withAbortSignal(signal: AbortSignal): AbortSignal {
    const outerSignal = this.#parts.signal
    return outerSignal === undefined ? signal : AbortSignal.any([signal, outerSignal])
  }
}
