/**
 * A limit that all clients share, but that one client cannot exhaust for the others.
 *
 * One client may use all of it, since behind a proxy there is only one address. But while any client holds more than a quarter, clients
 * that hold less may exceed the limit by a quarter.
 */
import { type ClientSocket, type ClientTable, clientOf } from './client-table.ts'

const FAIR_SHARE = 1 / 4

/** Returns the limit plus the quarter by which it may be exceeded. Limits in lower layers must allow this much. */
export function withHeadroom(max: number): number {
  return max + Math.ceil(max * FAIR_SHARE)
}

export class SharedLimit {
  readonly #max: number
  readonly #fairShare: number
  readonly #name: string
  readonly #clients: Pick<ClientTable, 'recordRefusal'> | undefined
  readonly #held = new Map<string, number>()
  #totalHeld = 0
  /** The number of clients that hold more than their share. */
  #clientsOverShare = 0

  /**
   * @param name The limit's name in docs/limits.md.
   * @param clients Records the refusals.
   */
  constructor(max: number, name = '', clients?: Pick<ClientTable, 'recordRefusal'>) {
    this.#max = max
    this.#fairShare = Math.ceil(max * FAIR_SHARE)
    this.#name = name
    this.#clients = clients
  }

  /** Returns false if the limit is reached for this client. */
  tryAcquire(socket: ClientSocket, amount = 1): boolean {
    if (this.#totalHeld + amount > this.#max && !this.#mayExceedLimit(socket, amount)) {
      this.#clients?.recordRefusal(socket, this.#name)
      return false
    }
    this.#add(socket, amount)
    return true
  }

  release(socket: ClientSocket, amount = 1): void {
    this.#add(socket, -amount)
  }

  #mayExceedLimit(socket: ClientSocket, amount: number): boolean {
    const isWithinShare = (this.#held.get(clientOf(socket)) ?? 0) + amount <= this.#fairShare
    return isWithinShare && this.#clientsOverShare > 0 && this.#totalHeld + amount <= withHeadroom(this.#max)
  }

  #add(socket: ClientSocket, amount: number): void {
    const client = clientOf(socket)
    const before = this.#held.get(client) ?? 0
    const after = before + amount
    if (after === 0) this.#held.delete(client)
    else this.#held.set(client, after)
    this.#clientsOverShare += Number(after > this.#fairShare) - Number(before > this.#fairShare)
    this.#totalHeld += amount
  }
}
