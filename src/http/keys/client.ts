/** Where the answer to a request for keys goes. Types only. */
import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Answer, OpenAnswer } from './reply.ts'

interface Client {
  readonly socket: Socket
  answer(answer: Answer): void
  /** The code behind the request threw. */
  fail(error: unknown): void
}

export interface RoutedClient extends Client {
  stream(write: (response: ServerResponse) => void): void
}

/** A client of the fast path, which sends no long body. */
export interface PlainClient extends Client {
  /** Sends the request to its route. Nothing may have been done for it. @param isForGood Its answer will have no end. */
  decline(isForGood?: boolean): void
  /** Sends the head of an answer that waits for events. */
  open(pairs: Answer['pairs']): OpenAnswer
}
