/** The real state machine behind the real API handlers. Raft is left out, because the cluster simulator tests it. */
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Permit } from '../../../src/http/access/permit.ts'
import { RouteCall } from '../../../src/http/changes/call.ts'
import { EventStreams } from '../../../src/http/changes/event-streams.ts'
import { serveHistory } from '../../../src/http/changes/history.ts'
import { HistorySearcher } from '../../../src/http/changes/history-searcher.ts'
import { serveRenewal } from '../../../src/http/changes/renew.ts'
import { serveRevert } from '../../../src/http/changes/revert.ts'
import { serveTransaction } from '../../../src/http/changes/transaction.ts'
import { KeysHandler } from '../../../src/http/keys/handler.ts'
import { KeyApiError, unauthorizedError } from '../../../src/http/keys/key-api-error.ts'
import { errorHeaders, sendResponse } from '../../../src/http/keys/responses.ts'
import { TimeSlicer } from '../../../src/http/keys/time-slicer.ts'
import { HTTP_LIMITS } from '../../../src/http/limits.ts'
import { RequestMeter } from '../../../src/platform/metrics.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { MassExpiryMonitor } from '../../../src/server/catalog/mass-expiry.ts'
import { growsStore } from '../../../src/store/commands/command-table.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { now } from './scheduler.ts'

export const VALUE_BYTES_MAX = 2048
const UNLIMITED = { tryAcquire: () => true, release() {} }

export class SimStore extends FakeMember {
  isFull = false
  /** Every command with its time. A backup is a part of it. */
  readonly log = []
  /** Gets the events of each write, and its author. */
  onEvents = (_events, _author): void => {}
  readonly #context = {
    member: this,
    limits: { ...HTTP_LIMITS, valueBytesMax: VALUE_BYTES_MAX },
    createLimit: () => UNLIMITED,
    inFlight: UNLIMITED,
    slicer: new TimeSlicer(1),
    meter: new RequestMeter(),
    largeWrites: { release() {} },
    guard: { streams: { track: () => () => true } },
  }
  readonly #keys = new KeysHandler(this.#context)
  readonly #streams = new EventStreams(this.#context)
  #clockAheadMs = this.elapsedMs
  readonly #massExpiry = new MassExpiryMonitor({
    ...{ holdMs: 900_000, log: SILENT_LOG, clock: { wallMs: Date.now }, freshness: { ageMs: 0, wasConfirmed: true } },
    leasesMax: Number.POSITIVE_INFINITY,
    replica: {
      ...{ store: this.store, alarms: new Alarms(SILENT_LOG), roleView: { role: 'leader' } },
      clockNowMs: () => this.clockNowMs(),
      write: (command, done) => done(this.apply(command)),
    },
  })

  /** What a leader of `muster init` does by itself. */
  lead(): void {
    this.expire()
    void this.#massExpiry.scan()
  }

  /** A store as this one was after so many commands. As after a real restore, its index jumps ahead and TTLs go on from then. */
  restored(count: number): SimStore {
    this.#streams.end()
    const next = new SimStore()
    for (const [elapsedMs, command] of this.log.slice(0, count)) {
      next.#clockAheadMs = elapsedMs - now()
      next.apply(command)
    }
    next.apply({ kind: 'skipIndex', to: this.storeIndex + 1_000_000 })
    next.store.watchers.watch = clearedUpTo(next.storeIndex, next.store.watchers)
    return Object.assign(next, { onEvents: this.onEvents })
  }

  override apply(command) {
    this.elapsedMs = Math.round(now() + this.#clockAheadMs)
    this.log.push([this.elapsedMs, command])
    const outcome = super.apply(command)
    if (outcome?.ok) this.onEvents(outcome.events ?? [outcome.event], command.by?.author)
    return outcome
  }

  override write(command, done, author, fence?): void {
    // Registrations have a reserve.
    const isRefused =
      this.isFull && !JSON.stringify(command).includes('"path":"/services/') && growsStore(command, this.store.tree)
    if (isRefused) done({ ok: false, condition: 'MUSTER_NO_SPACE' })
    else super.write(command, done, author, fence)
  }

  /** Undefined deletes the key. */
  put(path: string, value: string | undefined): void {
    this.write(
      { kind: value === undefined ? 'delete' : 'set', path, value, dir: false, refresh: false },
      () => {},
      'curl',
    )
  }

  /** All that are not hidden, at a path or below it. */
  files(path: string) {
    const below = (node) => (node.dir ? [...(node.children?.visible() ?? [])].flatMap(below) : [node])
    const top = this.store.tree.find(path)
    return top === undefined ? [] : below(top)
  }

  async serve({ method, target, form: body = '' }, { name, rights }, response): Promise<void> {
    const [path, query = ''] = target.split('?')
    const may = ({ key, write }) => rights[write ? 'write' : 'read'].some((prefix) => key.startsWith(prefix))
    // Nobody's rights change during a day.
    const permit = new Permit({ consensus: this, refresh: (caller) => caller }, { author: name, may })
    const answer = (status, text) =>
      sendResponse(response, { status, headers: errorHeaders(this, this.storeIndex), body: text })
    try {
      if (path.startsWith('/v2/keys')) {
        const key = decodeURIComponent(path.slice('/v2/keys'.length))
        if (!may({ key, write: method !== 'GET' && method !== 'HEAD' })) throw unauthorizedError()
        const client = {
          socket: {},
          reply: (whole) => sendResponse(response, whole),
          stream: (write) => write(response),
          fail: (error) => Promise.reject(error),
        }
        return this.#keys.handle({ method, path: key, query, body }, permit, client)
      }
      if (path === '/v2/members') return answer(200, JSON.stringify({ members: this.members() }))
      if (path === '/v2/members/leader') return answer(200, JSON.stringify(this.members()[0]))
      const reply = { raw: response, request: { permit }, hijack: () => reply }
      await this.#serveChanges(
        path,
        new RouteCall(this.#context, reply),
        new URLSearchParams(query),
        body && JSON.parse(body),
      )
    } catch (error) {
      if (!(error instanceof KeyApiError)) throw error
      answer(error.status, error.body)
    }
  }

  #serveChanges(path, call, params, body) {
    const query = Object.fromEntries(
      [...params].map(([name, text]) => [name, name === 'key' ? text : JSON.parse(text)]),
    )
    const past = new HistorySearcher(this, UNLIMITED, call.permit)
    if (path === '/muster/v1/txn') return serveTransaction(call, body)
    if (path === '/muster/v1/renew') return serveRenewal(call, body)
    if (path === '/muster/v1/revert') return serveRevert(call, body, past)
    if (path === '/muster/v1/history') return serveHistory(call, query, past)
    if (path === '/muster/v1/events') return this.#streams.serve(call, { ...query, key: params.getAll('key') })
    throw new Error(`the simulated store has no route ${path}`)
  }
}

/** A real restore leaves no history from which a watcher of the old cluster could go on. */
function clearedUpTo(storeIndex: number, watchers) {
  const watch = watchers.watch.bind(watchers)
  return (request) =>
    request.since > storeIndex
      ? watch(request)
      : { kind: 'cleared', oldest: storeIndex, requested: request.since, storeIndex }
}
