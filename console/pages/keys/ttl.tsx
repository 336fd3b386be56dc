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

/** The remaining TTL in seconds, measured with the monotonic clock. */
function secondsLeft({ node, fetchedMs }: FetchedNode): number {
  return Math.max(0, Math.ceil((node.ttl ?? 0) - (performance.now() - fetchedMs) / 1000))
}

/** How long after its expected expiry a key is read again. A client may have refreshed its TTL, which produces no event. */
const OVERDUE_MS = 1500

/** The longest timeout that browsers support. A longer one fires immediately. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** @param onOverdue Called when the TTL has run out and the key is still shown. */
export function Countdown({ fetched, onOverdue }: { readonly fetched: FetchedNode; readonly onOverdue: () => void }) {
  const remainingSeconds = useSignal(secondsLeft(fetched))
  useEffect(() => {
    remainingSeconds.value = secondsLeft(fetched)
    const tickTimer = setInterval(() => {
      remainingSeconds.value = secondsLeft(fetched)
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

/** The TTL that the user wants for a write. `seconds` is the text of that field. */
export interface TtlChoice {
  readonly mode: 'keep' | 'forever' | 'seconds'
  readonly seconds: string
}

export const KEEP_TTL: TtlChoice = { mode: 'keep', seconds: '' }

interface TtlFieldsProps {
  readonly choice: TtlChoice
  readonly hasTtl: boolean
  readonly onChange: (choice: TtlChoice) => void
}

export function TtlFields({ choice, hasTtl, onChange }: TtlFieldsProps) {
  return (
    <div class="fields">
      <label>
        Time to live
        <select
          value={choice.mode === 'forever' && !hasTtl ? 'keep' : choice.mode}
          onChange={({ currentTarget }) => onChange({ ...choice, mode: currentTarget.value as TtlChoice['mode'] })}
        >
          {/* A key without a TTL starts in this mode too, so that a TTL which is added during the edit stays. */}
          <option value="keep">{hasTtl ? 'Keep the remaining TTL' : 'No expiry'}</option>
          {hasTtl && <option value="forever">No expiry</option>}
          <option value="seconds">Seconds…</option>
        </select>
      </label>
      {choice.mode === 'seconds' && (
        <label>
          Seconds
          <input
            type="number"
            min="1"
            max="3153600000"
            required
            inputMode="numeric"
            value={choice.seconds}
            onInput={({ currentTarget }) => onChange({ ...choice, seconds: currentTarget.value })}
          />
        </label>
      )}
    </div>
  )
}

/**
 * The `ttl` field of a write. It is omitted for no expiry, since a write without a TTL removes the old one.
 * @param replaced The version that the write replaces, freshly read.
 */
export function ttlOf({ mode, seconds }: TtlChoice, replaced?: KeyNode): { readonly ttl?: string } {
  if (mode === 'seconds') return { ttl: seconds }
  return mode === 'keep' && replaced?.expiration !== undefined ? { ttl: `${Math.max(1, replaced.ttl ?? 0)}` } : {}
}
