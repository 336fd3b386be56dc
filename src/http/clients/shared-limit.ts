/**
 * A limit that all clients share, and that one of them cannot use up for the others.
 *
 * One client may take all of it: behind a proxy there is only one. But while anybody holds more than a quarter, those who hold less may go a
 * quarter beyond the limit.
 */
import { type ClientTable, clientOf, type Peer } from './client-table.ts'

const SHARE = 1 / 4

/** The most that all clients together can hold under a limit. Bounds further inside must allow it. */
export function withReserve(max: number): number {
  return max + Math.ceil(max * SHARE)
}

export class SharedLimit {
  readonly #max: number
  readonly #share: number
  readonly #name: string
  readonly #clients: Pick<ClientTable, 'refused'> | undefined
  readonly #held = new Map<string, number>()
  #taken = 0
  /** Clients that hold more than their share. */
  #heavy = 0

  /** @param name As docs/limits.md has it. @param clients hears who was refused. */
  constructor(max: number, name = '', clients?: Pick<ClientTable, 'refused'>) {
    this.#max = max
    this.#share = Math.ceil(max * SHARE)
    this.#name = name
    this.#clients = clients
  }

  /** False: the client is refused. */
  take(peer: Peer, amount = 1): boolean {
    if (this.#taken + amount > this.#max && !this.#fitsReserve(peer, amount)) {
      this.#clients?.refused(peer, this.#name)
      return false
    }
    this.#add(peer, amount)
    return true
  }

  give(peer: Peer, amount = 1): void {
    this.#add(peer, -amount)
  }

  #fitsReserve(peer: Peer, amount: number): boolean {
    const isLight = (this.#held.get(clientOf(peer)) ?? 0) + amount <= this.#share
    return isLight && this.#heavy > 0 && this.#taken + amount <= withReserve(this.#max)
  }

  #add(peer: Peer, amount: number): void {
    const client = clientOf(peer)
    const before = this.#held.get(client) ?? 0
    const after = before + amount
    if (after === 0) this.#held.delete(client)
    else this.#held.set(client, after)
    this.#heavy += Number(after > this.#share) - Number(before > this.#share)
    this.#taken += amount
  }
}
