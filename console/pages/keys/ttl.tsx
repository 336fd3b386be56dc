/** The countdown of a key's remaining TTL, and the form fields that set the TTL of a write. */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { KeyNode } from '../../api/keys.ts'
import { formatDuration } from '../../format.ts'

/** A node and the `performance.now` time at which it was received. Its `ttl` counts from that time. */
export interface FetchedNode {
  readonly node: KeyNode
  readonly fetchedMs: number
}

/** The remaining TTL in seconds, measured with the monotonic clock. Undefined if the key does not expire. */
export function secondsLeft({ node, fetchedMs }: FetchedNode): number | undefined {
  if (node.expiration === undefined) return undefined
  return Math.max(0, Math.ceil((node.ttl ?? 0) - (performance.now() - fetchedMs) / 1000))
}

/** How long after its expected expiry a key is read again. A client may have refreshed its TTL, which produces no event. */
const OVERDUE_MS = 1500

/** The longest timeout that browsers support. A longer one fires immediately. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** @param onOverdue Called when the TTL has run out and the key is still shown. */
export function Countdown({ fetched, onOverdue }: { readonly fetched: FetchedNode; readonly onOverdue: () => void }) {
  const remainingSeconds = useSignal(secondsLeft(fetched) ?? 0)
  useEffect(() => {
    remainingSeconds.value = secondsLeft(fetched) ?? 0
    const tickTimer = setInterval(() => {
      remainingSeconds.value = secondsLeft(fetched) ?? 0
    }, 250)
    const overdueTimer = setTimeout(
      onOverdue,
      Math.min(Math.max(0, fetched.node.ttl ?? 0) * 1000 + OVERDUE_MS, TIMER_MS_MAX),
    )
    return () => {
      clearInterval(tickTimer)
      clearTimeout(overdueTimer)
    }
  }, [fetched.node, fetched.fetchedMs])
  return <span class="countdown">{formatDuration(remainingSeconds.value)}</span>
}

/** The form fields `life` (keep the TTL, no expiry, or a new TTL) and `seconds`. */
export function TtlFields({ fetched }: { readonly fetched?: FetchedNode | undefined }) {
  const hasTtl = fetched?.node.expiration !== undefined
  const ttlMode = useSignal(hasTtl ? 'keep' : 'forever')
  return (
    <div class="fields">
      <label>
        Time to live
        <select
          name="life"
          value={ttlMode.value}
          onChange={({ currentTarget }) => {
            ttlMode.value = currentTarget.value
          }}
        >
          {hasTtl && <option value="keep">Keep the remaining TTL</option>}
          <option value="forever">No expiry</option>
          <option value="seconds">Seconds…</option>
        </select>
      </label>
      {ttlMode.value === 'seconds' && (
        <label>
          Seconds
          <input name="seconds" type="number" min="1" max="3153600000" step="1" required inputMode="numeric" />
        </label>
      )}
    </div>
  )
}

/** Reads the `ttl` of a write from a form with `TtlFields`. It is omitted for no expiry, since a write without a TTL removes the old one. */
export function ttlOf(fields: FormData, fetched?: FetchedNode): { readonly ttl?: string } {
  if (fields.get('life') === 'seconds') return { ttl: String(fields.get('seconds')) }
  const remainingSeconds = fields.get('life') === 'keep' && fetched !== undefined ? secondsLeft(fetched) : undefined
  return remainingSeconds === undefined ? {} : { ttl: `${Math.max(1, remainingSeconds)}` }
}
