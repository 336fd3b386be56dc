/**
 * Batches TTL renewal requests into few log entries, and returns each request its part of the outcome.
 *
 * An entry costs every member a disk sync, and a renewal is not urgent. The HTTP server bounds the number of pending requests.
 */

import assert from 'node:assert'
import { ErrorCode } from '../../api.ts'
import type { ClusterRenewResult } from '../../http/ports.ts'
import { Batcher } from '../../platform/batcher.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Renewal } from '../../store/commands/command.ts'
import { failure } from '../../store/commands/outcome.ts'
import type { OverloadDetector } from '../health/overload.ts'

/** A renewal waits for a fraction of its TTL, within these bounds. */
const BATCH_DELAY_MS = { min: 100, max: 300, ttlFraction: 1 / 100 } as const
/** A batch with this many characters of paths is proposed at once, so that applying it blocks the event loop for only a few milliseconds. */
const BATCH_CHARS_MAX = 64 * 1024

type RenewCallback = (result: ClusterRenewResult) => void

interface PendingRenewal {
  readonly renewal: Renewal
  readonly done: RenewCallback
}

export class RenewalBatcher {
  readonly #replica: Pick<Replica, 'write'>
  readonly #overload: OverloadDetector | undefined
  readonly #batcher = new Batcher<PendingRenewal>((batch) => this.#propose(batch))
  #chars = 0

  constructor(replica: Pick<Replica, 'write'>, overload?: OverloadDetector) {
    this.#overload = overload
    this.#replica = replica
  }

  /** `done` is called once, when the entry is applied here or has failed. */
  add(renewal: Renewal, done: RenewCallback): void {
    for (const path of renewal.paths) this.#chars += path.length
    const delayMs = Math.min(
      BATCH_DELAY_MS.max,
      Math.max(BATCH_DELAY_MS.min, renewal.ttl.ms * BATCH_DELAY_MS.ttlFraction),
    )
    this.#batcher.add({ renewal, done }, this.#chars >= BATCH_CHARS_MAX ? 0 : delayMs)
  }

  #propose(batch: readonly PendingRenewal[]): void {
    this.#chars = 0
    const onCompleted = this.#overload?.trackRenewalBatch()
    this.#replica.write({ kind: 'renew', renewals: batch.map(({ renewal }) => renewal) }, (result) => {
      onCompleted?.()
      if ('condition' in result) return batch.forEach(({ done }) => void done(result))
      assert(
        result.ok && result.renewedNodes !== undefined,
        'a renew command must succeed and return the renewed nodes',
      )
      let at = 0
      const { index } = result.event
      for (const [position, { renewal, done }] of batch.entries()) {
        if (result.rejectedRenewals?.has(position))
          done(failure(ErrorCode.unauthorized, 'Insufficient credentials', index))
        else done({ ok: true, index, found: result.renewedNodes.slice(at, at + renewal.paths.length) })
        at += renewal.paths.length
      }
    })
  }
}
