/**
 * Receives a snapshot: passes the body of one POST to the `SnapshotSink`, chunk by chunk.
 *
 * Each sender may have one snapshot in progress, and a stalled one times out. The body is read only as fast as the sink consumes it.
 */

import type { Readable } from 'node:stream'
import { messageOf } from '../platform/coded-error.ts'
import type { MemberId } from '../raft/types.ts'
import { decodeInstallSnapshot } from './codec.ts'
import { PeerError } from './errors.ts'
import type { PeerRejection } from './handshake.ts'
import type { SnapshotSink } from './options.ts'

export class SnapshotReceiver {
  readonly #sink: SnapshotSink
  readonly #self: MemberId
  readonly #idleMs: number
  readonly #transfersBySender = new Map<MemberId, Promise<unknown>>()

  constructor(sink: SnapshotSink, self: MemberId, idleMs: number) {
    this.#sink = sink
    this.#self = self
    this.#idleMs = idleMs
  }

  /**
   * Receives a snapshot from `from`. Resolves with undefined if it was staged (saved beside the live state), otherwise with the reason.
   * `header` is the encoded message.
   */
  async receive(from: MemberId, header: string | undefined, body: Readable): Promise<PeerRejection | undefined> {
    if (this.#transfersBySender.has(from)) {
      const message = `a snapshot from member ${from} is already on its way`
      return { status: 409, code: 'MUSTER_PEER_SNAPSHOT_BUSY', message }
    }
    const staging = this.#stage(from, header ?? '', body)
    this.#transfersBySender.set(from, staging)
    try {
      if (await staging) return undefined
      return { status: 422, code: 'MUSTER_PEER_SNAPSHOT_REFUSED', message: 'the snapshot was not kept' }
    } catch (error) {
      const message = messageOf(error)
      if (error instanceof PeerError) return { status: 400, code: error.code, message }
      return { status: 422, code: 'MUSTER_PEER_SNAPSHOT_REFUSED', message }
    } finally {
      this.#transfersBySender.delete(from)
    }
  }

  /** Resolves when the sink has finished with every snapshot. */
  async waitForTransfers(): Promise<void> {
    await Promise.allSettled(this.#transfersBySender.values())
  }

  async #stage(from: MemberId, header: string, body: Readable): Promise<boolean> {
    const message = decodeInstallSnapshot(Buffer.from(header, 'base64'), from, this.#self)
    return this.#sink.stage(from, message, withIdleTimeout(body, this.#idleMs))
  }
}

/**
 * Yields the chunks of a body. Throws if the body is cut off, or if no chunk arrives for `idleMs`. The time that the consumer spends on a
 * chunk does not count.
 */
async function* withIdleTimeout(body: Readable, idleMs: number): AsyncGenerator<Uint8Array> {
  let isWaiting = true
  const idleTimer = setTimeout(() => {
    if (isWaiting) body.destroy(new PeerError('MUSTER_PEER_SILENT', `no chunk came for ${idleMs} ms`))
  }, idleMs)
  try {
    // The response uses the same socket, so a consumer that stops early must not destroy it.
    for await (const chunk of body.iterator({ destroyOnReturn: false })) {
      isWaiting = false
      yield chunk as Buffer
      isWaiting = true
      idleTimer.refresh()
    }
  } finally {
    clearTimeout(idleTimer)
  }
}
