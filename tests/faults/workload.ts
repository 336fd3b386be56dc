/**
 * Clients that write and read a few keys through all members during faults.
 *
 * Chooses the requests, and records the history of each key. Other files manage the members and the faults.
 */
import { setTimeout as wait } from 'node:timers/promises'
import type { Prng } from '../sim/prng.ts'
import { ask } from './ask.ts'
import { KeyHistory, type Request } from './key-history.ts'
import type { Ledger } from './ledger.ts'

/** That write, each through all members by turns. */
export const WRITERS = 7
const KEYS = 5
/** Between an answer and the client's next request, on average, milliseconds. */
const PACE_MS = 40
/** After a member refused the connection, milliseconds. */
const REFUSED_PAUSE_MS = 100

export interface Counts {
  operations: number
  unknown: number
}

export class Workload {
  readonly counts: Counts = { operations: 0, unknown: 0 }
  readonly histories: ReadonlyMap<string, KeyHistory>
  readonly #ledger: Ledger
  readonly #clients: readonly Promise<void>[]
  /** The value of each key that some client saw last: conditions name it. */
  readonly #last = new Map<string, string>()
  #values = 0
  #isStopped = false

  constructor(urls: readonly string[], directory: string, prng: Prng, ledger: Ledger) {
    this.#ledger = ledger
    this.histories = new Map(Array.from({ length: KEYS }, (_, n) => [`${directory}/k${n}`, new KeyHistory()]))
    this.#clients = [
      ...Array.from({ length: WRITERS }, () =>
        this.#run(prng.fork(), urls, (keyPrng, key) => this.#draw(keyPrng, key)),
      ),
      // Whoever only reads, and stays, notices a leader that does not know yet that it was replaced.
      ...urls.map((url) => this.#run(prng.fork(), [url], () => ({ is: 'read' }))),
    ]
  }

  /** Lets what is under way end, and begins nothing more. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#clients)
  }

  /** One request, entered into its key's history. Returns whether it was answered. */
  async carryOut(request: Request, key: string, url: string): Promise<boolean> {
    const who = `${request.is} of ${key} at ${url}`
    const ledger = this.#ledger
    const answeredBefore = ledger.answeredIndex
    if (request.is === 'write') ledger.writing(key, request.value)
    const asked = await send(request, key, url)
    const { fate } = asked
    this.counts.operations++
    if (fate.is === 'unknown') this.counts.unknown++
    if (!this.histories.get(key)?.add(request, asked)) {
      ledger.problem(`${who} was answered with ${JSON.stringify(fate)}`)
    }
    if (fate.is !== 'answered') return false
    const { node, errorCode } = fate.body
    if (request.is === 'read') ledger.read(who, fate.storeIndex, answeredBefore)
    else if (errorCode === undefined) ledger.wrote(who, node?.modifiedIndex ?? -1, answeredBefore)
    if (node !== undefined) {
      ledger.saw(who, key, node.value ?? null, node.modifiedIndex ?? -1)
      if (node.value !== undefined) this.#last.set(key, node.value)
    }
    return true
  }

  async #run(prng: Prng, urls: readonly string[], draw: (prng: Prng, key: string) => Request): Promise<void> {
    const keys = [...this.histories.keys()]
    while (!this.#isStopped) {
      const key = prng.pick(keys)
      const isAnswered = await this.carryOut(draw(prng, key), key, prng.pick(urls))
      await wait(isAnswered ? prng.wait(PACE_MS) : REFUSED_PAUSE_MS)
    }
  }

  #draw(prng: Prng, key: string): Request {
    const at = prng.float()
    if (at < 0.2) return { is: 'read' }
    if (at < 0.27) return { is: 'delete' }
    const last = this.#last.get(key)
    this.#values++
    // No value is written twice.
    const value = `v${this.#values}`
    return at < 0.65 || last === undefined ? { is: 'write', value } : { is: 'write', value, ifValue: last }
  }
}

function send(request: Request, key: string, url: string): ReturnType<typeof ask> {
  if (request.is === 'read') return ask('GET', url, key, { quorum: true })
  if (request.is === 'delete') return ask('DELETE', url, key)
  const { value, ifValue } = request
  return ask('PUT', url, key, ifValue === undefined ? {} : { prevValue: ifValue }, { value })
}
