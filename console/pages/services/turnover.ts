/**
 * Which instances were registered and deregistered.
 *
 * Owns: reading that from events, past ones too. Leaves to others: who is there now (`registry.ts`).
 */
import { readInstance } from '../../../src/catalog/layouts/services.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import type { KeyEvent } from '../../api/keys.ts'
import { timeOf } from '../live/words.ts'
import { nameBelow, placeOf } from './registry.ts'

export type TurnKind = 'registered' | 'moved' | 'deregistered' | 'expired'

export interface Turn {
  readonly index: number
  readonly kind: TurnKind
  readonly name: string
  /** Empty: the whole service, by its directory. */
  readonly id: string
  readonly address: string
  /** Milliseconds since 1970. Of a past event without a time it is that of the one before. */
  readonly ms: number
}

/** The oldest make way for more. */
export const TURNS_MAX = 1_000
export const HOUR_MS = 3_600_000

export class Turnover {
  readonly #directory: string
  /** Newest last. */
  #turns: Turn[] = []
  #lastMs = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  /** Those of the last hour, newest first. */
  get lastHour(): readonly Turn[] {
    const fromMs = Date.now() - HOUR_MS
    return this.#turns.filter(({ ms }) => ms >= fromMs).reverse()
  }

  /** @param isPast Whether it had happened before anybody asked. */
  take(event: KeyEvent, isPast: boolean): void {
    this.#lastMs = isPast ? (timeOf(event) ?? this.#lastMs) : Date.now()
    const turn = this.#turnOf(event)
    if (turn === undefined) return
    this.#turns.push(turn)
    if (this.#turns.length > 2 * TURNS_MAX) this.#turns = this.#turns.slice(-TURNS_MAX)
  }

  #turnOf({ action, node, prevNode }: KeyEvent): Turn | undefined {
    const ms = this.#lastMs
    const index = node.modifiedIndex
    const isGone = action === 'expire' || action === 'delete' || action === 'compareAndDelete'
    const gone = action === 'expire' ? 'expired' : 'deregistered'
    if (node.dir === true || prevNode?.dir === true) {
      const name = nameBelow(this.#directory, node.key) ?? ''
      return isGone && name !== '' ? { index, kind: gone, name, id: '', address: '', ms } : undefined
    }
    const place = placeOf(this.#directory, node.key)
    if (place === undefined) return undefined
    const before = addressOf(place.id, prevNode?.value)
    const after = isGone ? undefined : addressOf(place.id, node.value)
    if (before === after) return undefined
    const kind = after === undefined ? gone : before === undefined ? 'registered' : 'moved'
    return { index, kind, ...place, address: after ?? before ?? '', ms }
  }
}

function addressOf(id: string, value: string | undefined): string | undefined {
  const instance = value === undefined ? undefined : readInstance('', id, value, undefined)
  return instance === undefined ? undefined : formatAddress(instance)
}
