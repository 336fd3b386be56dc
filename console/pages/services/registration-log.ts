/**
 * Derives a log of instance registrations and deregistrations from past and live key events. `registry.ts` holds the current instances.
 */

import { HOUR_MS } from '../../../src/attention/item.ts'
import { isCrashed } from '../../../src/catalog/crash.ts'
import { META_NAME, readInstance } from '../../../src/catalog/layouts/services.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import { parseRecord } from '../../../src/catalog/record.ts'
import { isRemoval } from '../../../src/client/keys/newest-change.ts'
import type { KeyEvent } from '../../api/keys.ts'
import { timeOf } from '../live/event-kind.ts'
import { parseInstanceKey, relativeName } from './registry.ts'

export type RegistrationKind = 'registered' | 'moved' | 'deregistered' | 'expired' | 'crashed'

export interface RegistrationEvent {
  readonly index: number
  readonly kind: RegistrationKind
  readonly name: string
  /** Empty if the service's whole directory was removed. */
  readonly id: string
  readonly address: string
  /** Milliseconds since 1970. A past event without a time gets the time of the previous event. */
  readonly timeMs: number
}

/** Beyond this number, the oldest entries are dropped. */
export const REGISTRATIONS_MAX = 1_000

export class RegistrationLog {
  readonly #directory: string
  /** Newest last. */
  #entries: RegistrationEvent[] = []
  #lastMs = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  /** The entries of the last hour, newest first. */
  get lastHour(): readonly RegistrationEvent[] {
    const fromMs = Date.now() - HOUR_MS
    return this.#entries.filter(({ timeMs }) => timeMs >= fromMs).reverse()
  }

  /** @param isPast Whether the event comes from the history instead of happening live. */
  add(event: KeyEvent, isPast: boolean): void {
    this.#lastMs = isPast ? (timeOf(event) ?? this.#lastMs) : Date.now()
    const entry = this.#toEntry(event)
    if (entry === undefined) return
    this.#entries.push(entry)
    if (this.#entries.length > 2 * REGISTRATIONS_MAX) this.#entries = this.#entries.slice(-REGISTRATIONS_MAX)
  }

  #toEntry(event: KeyEvent): RegistrationEvent | undefined {
    const { action, node, prevNode } = event
    const timeMs = this.#lastMs
    const index = node.modifiedIndex
    const isRemoved = isRemoval(event)
    const removalKind = action === 'expire' ? 'expired' : 'deregistered'
    if (node.dir === true || prevNode?.dir === true) {
      const name = relativeName(this.#directory, node.key) ?? ''
      return isRemoved && name !== '' ? { index, kind: removalKind, name, id: '', address: '', timeMs } : undefined
    }
    const addressKey = node.key.replace(`/${META_NAME}/`, '/')
    const parsed = parseInstanceKey(this.#directory, addressKey)
    if (parsed === undefined) return undefined
    if (addressKey !== node.key) {
      const record = parseRecord(parsed.name, parsed.id, node.value ?? '')
      return record && isCrashed(record)
        ? { index, kind: 'crashed', ...parsed, address: formatAddress(record), timeMs }
        : undefined
    }
    const before = addressOf(parsed.id, prevNode?.value)
    const after = isRemoved ? undefined : addressOf(parsed.id, node.value)
    if (before === after) return undefined
    const kind = after === undefined ? removalKind : before === undefined ? 'registered' : 'moved'
    return { index, kind, ...parsed, address: after ?? before ?? '', timeMs }
  }
}

function addressOf(id: string, value: string | undefined): string | undefined {
  const instance = value === undefined ? undefined : readInstance('', id, value, undefined)
  return instance === undefined ? undefined : formatAddress(instance)
}
