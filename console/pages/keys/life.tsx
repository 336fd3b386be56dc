/** How long a key lives: what is left, counted down, and the choice when it is written. */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { Node } from '../../api/keys.ts'
import { duration } from '../../format.ts'

/** A node and the moment at which its TTL was what it says, in milliseconds of `performance.now`. */
export interface Seen {
  readonly node: Node
  readonly seenMs: number
}

/** Seconds that are left by now, by this machine's clock and not by its time of day; undefined: it lives for ever. */
export function secondsLeft({ node, seenMs }: Seen): number | undefined {
  if (node.expiration === undefined) return undefined
  return Math.max(0, Math.ceil((node.ttl ?? 0) - (performance.now() - seenMs) / 1000))
}

/** How long a key that should be gone may be shown before it is looked at again: somebody may have refreshed it without an event. */
const LATE_MS = 1500

/** Browsers take no longer time for a timer, and take a longer one for none. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** @param onLate Called when the time is over and the key still there. */
export function Countdown({ seen, onLate }: { readonly seen: Seen; readonly onLate: () => void }) {
  const left = useSignal(secondsLeft(seen) ?? 0)
  useEffect(() => {
    left.value = secondsLeft(seen) ?? 0
    const ticking = setInterval(() => {
      left.value = secondsLeft(seen) ?? 0
    }, 250)
    const late = setTimeout(onLate, Math.min(Math.max(0, seen.node.ttl ?? 0) * 1000 + LATE_MS, TIMER_MS_MAX))
    return () => {
      clearInterval(ticking)
      clearTimeout(late)
    }
  }, [seen.node, seen.seenMs])
  return <span class="countdown">{duration(left.value)}</span>
}

/** Fields `life` and `seconds` of a form. */
export function LifeFields({ seen }: { readonly seen?: Seen | undefined }) {
  const hasTtl = seen?.node.expiration !== undefined
  const life = useSignal(hasTtl ? 'keep' : 'forever')
  return (
    <div class="fields">
      <label>
        Time to live
        <select
          name="life"
          value={life.value}
          onChange={({ currentTarget }) => {
            life.value = currentTarget.value
          }}
        >
          {hasTtl && <option value="keep">Keep the remaining TTL</option>}
          <option value="forever">No expiry</option>
          <option value="seconds">Seconds…</option>
        </select>
      </label>
      {life.value === 'seconds' && (
        <label>
          Seconds
          <input name="seconds" type="number" min="1" max="3153600000" step="1" required inputMode="numeric" />
        </label>
      )}
    </div>
  )
}

/** The field `ttl` for a write, from such a form; none: for ever. Every write without one takes the old TTL away. */
export function ttlOf(fields: FormData, seen?: Seen): { readonly ttl?: string } {
  if (fields.get('life') === 'seconds') return { ttl: String(fields.get('seconds')) }
  const left = fields.get('life') === 'keep' && seen !== undefined ? secondsLeft(seen) : undefined
  return left === undefined ? {} : { ttl: `${Math.max(1, left)}` }
}
