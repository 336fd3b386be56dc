/**
 * `GET /muster/v1/events`: many events at a time, for as long as the client reads.
 *
 * Owns: the query, and the streams of one server. Leaves to others: the lines of one stream (`event-stream.ts`).
 */
import { ErrorCode, STREAM_KEYS_MAX } from '../../api.ts'
import { endWithClient } from '../connections/half-close.ts'
import { successPairs } from '../keys/reply.ts'
import type { Slices } from '../keys/slices.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import { sendHead } from '../response/send.ts'
import type { Call } from './call.ts'
import { EventStream, Flushes } from './event-stream.ts'
import { Fields } from './fields.ts'
import { overloaded, Refused } from './refused.ts'

/** A quiet stream sends a line so often. Milliseconds. */
const HEARTBEAT_MS = { min: 100, fallback: 5_000, max: 60_000 } as const

/** The second keeps nginx from gathering lines. */
const STREAM_PAIRS = ['Content-Type', 'application/x-ndjson', 'X-Accel-Buffering', 'no', 'Cache-Control', 'no-store']

export class EventStreams {
  readonly #member: MemberPort
  readonly #limits: HttpLimits
  readonly #flushes: Flushes
  readonly #open = new Set<Call>()
  #isEnded = false

  constructor(member: MemberPort, limits: HttpLimits, slices: Slices) {
    this.#member = member
    this.#limits = limits
    this.#flushes = new Flushes(slices)
  }

  get count(): number {
    return this.#open.size
  }

  /** Closes the connections of all streams. Clients take that for "ask again". */
  end(): void {
    this.#isEnded = true
    for (const { response } of this.#open) response.destroy()
  }

  /** @throws Refused */
  async serve(call: Call): Promise<void> {
    const { query, response } = call
    const fields = Fields.ofQuery(query, ['key', 'recursive', 'waitIndex', 'heartbeatMs'])
    const [path = '/', ...morePaths] = new Set(query.getAll('key').map((key) => fields.path(this.#limits, key)))
    if (morePaths.length >= STREAM_KEYS_MAX) throw fields.wrong(`at most ${STREAM_KEYS_MAX} keys are allowed`)
    const recursive = fields.flag('recursive') ?? false
    const since = fields.whole('waitIndex') ?? 0
    const heartbeatMs = fields.whole('heartbeatMs', HEARTBEAT_MS.min, HEARTBEAT_MS.max) ?? HEARTBEAT_MS.fallback
    const rights = await call.rights()
    for (const each of [path, ...morePaths]) rights.demand('read', each, recursive)
    if (this.#isEnded || response.destroyed) return void response.destroy()
    if (this.#open.size >= this.#limits.watchersMax) throw overloaded('watchersMax')

    const { store } = this.#member
    const stream = new EventStream(response, { ...this.#limits, auth: store.auth, flushes: this.#flushes })
    const paths = morePaths.length === 0 ? { path } : { path, morePaths }
    const answer = store.watchers.watch({ ...paths, recursive, since, stream: true, ...stream.sink })
    if (answer.kind === 'cleared') {
      const cause = `the requested history has been cleared [${answer.oldest}/${answer.requested}]`
      throw new Refused(ErrorCode.eventIndexCleared, cause, { index: answer.storeIndex })
    }
    if (answer.kind !== 'registered') throw overloaded('watchersMax')
    this.#open.add(call)
    response.on('close', () => this.#open.delete(call))
    // The first pair of a success is its type.
    sendHead(response, 200, call.cors, [...STREAM_PAIRS, ...successPairs(this.#member, answer.index).slice(2)])
    response.req.resume()
    endWithClient(response)
    stream.begin(answer.watcher, heartbeatMs)
  }
}
