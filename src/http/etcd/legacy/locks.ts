/**
 * The locks of etcd 0.4. A lock is a queue of in-order keys, and the first key holds it. Each key is a client's place in the queue.
 *
 * There is no state in memory: a lock consists only of its keys, and an abandoned key expires with its TTL. `modules.ts` handles the HTTP
 * requests.
 */

import { ErrorCode } from '../../../api.ts'
import type { Command, Ttl } from '../../../store/commands/command.ts'
import type { CommandFailure } from '../../../store/commands/outcome.ts'
import type { Node } from '../../../store/tree/node.ts'
import type { WatchResult } from '../../../store/watches/watch.ts'
import type { AccessDenial, Permit } from '../../access/permit.ts'
import type { ClientSocket } from '../../clients/client-table.ts'
import type { SharedLimit } from '../../clients/shared-limit.ts'
import type { ClusterRefusal, ClusterWriteResult, MemberPort } from '../../ports.ts'
import { firstPlace, numberOf, positionOf } from './queue.ts'

/** The directory of all locks. It is hidden, like all of etcd's internal keys. */
export const LOCKS_DIRECTORY = '/_etcd/mod/lock'
/** The value of a place whose client gave none. */
const NO_VALUE = '-'
/** The minimum interval between refreshes of a waiting place, since each refresh is a write. */
const KEEP_ALIVE_MS_MIN = 500
/** The longest delay of a timer, about 25 days. Longer timeouts are capped to it. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** The result of a lock request. */
export type LockResult =
  | { readonly kind: 'done'; readonly text: string }
  /** A store error, a cluster failure or an access denial. */
  | { readonly kind: 'failed'; readonly error: CommandFailure | ClusterRefusal | AccessDenial }
  /** The place no longer exists, or the wait has timed out. `why` is the message for the client. */
  | { readonly kind: 'lost'; readonly why: string }
  /** A limit of this member is reached. */
  | { readonly kind: 'full'; readonly limit: 'locksMax' | 'watchersMax' }

export interface AcquireRequest {
  /** The lock's directory. */
  readonly directory: string
  /** Empty for no value. If a place with this value already exists, it is reused. */
  readonly value: string
  /** 0 means that the place never expires. */
  readonly ttlSeconds: number
  /** How long to wait. If undefined, the request waits until the client disconnects. */
  readonly waitMsMax: number | undefined
  /** Aborted when the client disconnects or the member stops. */
  readonly signal: AbortSignal
  /** Called once if the request has to wait behind another place. */
  readonly onQueued: () => void
  readonly permit: Permit
  readonly peer: ClientSocket
}

type WaitResult = { readonly kind: 'acquired' } | Exclude<LockResult, { readonly kind: 'done' }>

const ENDED = { kind: 'lost', why: 'waiting ended before the lock was acquired' } as const

/** The lock operations on one member. */
export class Locks {
  readonly #member: MemberPort
  readonly #waiterLimit: SharedLimit

  /** @param waiterLimit Limits the requests that wait for locks. */
  constructor(member: MemberPort, waiterLimit: SharedLimit) {
    this.#member = member
    this.#waiterLimit = waiterLimit
  }

  /** Takes a place in the queue and waits until it is first. On success, `text` is the number of the place. */
  async acquire(request: AcquireRequest): Promise<LockResult> {
    if (!this.#waiterLimit.tryAcquire(request.peer)) return { kind: 'full', limit: 'locksMax' }
    try {
      return await this.#acquire(request)
    } finally {
      this.#waiterLimit.release(request.peer)
    }
  }

  /** Sets a new TTL on the place with this `index` or `value`. */
  async renew(
    directory: string,
    index: string,
    value: string,
    ttlSeconds: number,
    permit: Permit,
  ): Promise<LockResult> {
    const place = await this.#find(directory, index, value, permit)
    if ('kind' in place) return place
    const newValue = value === '' ? (place.value ?? '') : value
    const ttl = this.#ttl(ttlSeconds)
    return toLockResult(
      await this.#write({ kind: 'update', path: place.key, value: newValue, ttl, refresh: false }, permit),
    )
  }

  /** Deletes the place with this `index` or `value`. */
  async release(directory: string, index: string, value: string, permit: Permit): Promise<LockResult> {
    const place = await this.#find(directory, index, value, permit)
    if ('kind' in place) return place
    return toLockResult(await this.#write({ kind: 'delete', path: place.key, dir: false, recursive: false }, permit))
  }

  /** Returns the number or the value of the place that holds the lock, or an empty text if the lock is free. */
  async holder(directory: string, field: 'index' | 'value', permit: Permit): Promise<LockResult> {
    const queue = await this.#readQueue(directory, permit)
    if ('kind' in queue) return queue
    const first = firstPlace(queue, () => true)
    if (first === undefined) return { kind: 'done', text: '' }
    return { kind: 'done', text: field === 'index' ? numberOf(first.key) : (first.value ?? '') }
  }

  async #acquire(request: AcquireRequest): Promise<LockResult> {
    const { directory, value, permit } = request
    if (value !== '') {
      const queue = await this.#readQueue(directory, permit)
      if ('kind' in queue) {
        if (queue.kind !== 'failed' || !('code' in queue.error)) return queue
      } else {
        const mine = firstPlace(queue, (place) => place.value === value)
        if (mine !== undefined) return this.#awaitLock(request, mine.key)
      }
    }
    const ttl = this.#ttl(request.ttlSeconds)
    const path = directory
    const created = await this.#write(
      { kind: 'create', path, value: value || NO_VALUE, dir: false, ttl, inOrder: true },
      permit,
    )
    if (!created.ok) return { kind: 'failed', error: created }
    const { key } = created.event.node
    const result = await this.#awaitLock(request, key)
    // The client is no longer waiting and does not know the place's number, so delete the place.
    if (result.kind !== 'done')
      await new Promise((done) => permit.rollBack({ kind: 'delete', path: key, dir: false, recursive: false }, done))
    return result
  }

  /** Waits until the place at `key` is the first. */
  async #awaitLock(request: AcquireRequest, key: string): Promise<LockResult> {
    const { directory, ttlSeconds, waitMsMax, signal, permit } = request
    const isBehind = typeof positionOf(this.#member.store.tree.find(directory), key) === 'object'
    if (isBehind && waitMsMax !== 0) request.onQueued()
    const timeout = waitMsMax === undefined ? undefined : AbortSignal.timeout(Math.min(waitMsMax, TIMER_MS_MAX))
    const stop = timeout === undefined ? signal : AbortSignal.any([signal, timeout])
    const stopKeepAlive = ttlSeconds === 0 ? undefined : this.#keepAlive(key, ttlSeconds, permit)
    let waited: WaitResult
    try {
      waited = await this.#wait(directory, key, stop)
    } finally {
      stopKeepAlive?.()
    }
    if (waited.kind !== 'acquired') return waited
    if (signal.aborted) return ENDED
    if (!permit.isValid()) return { kind: 'failed', error: { ok: false, denied: permit.caller } }
    if (ttlSeconds !== 0) {
      const refreshed = await this.#refresh(key, ttlSeconds, permit)
      if (!refreshed.ok) return { kind: 'failed', error: refreshed }
    }
    return { kind: 'done', text: numberOf(key) }
  }

  /** Refreshes a place twice per TTL, one refresh at a time. Returns a function that stops the refreshing. */
  #keepAlive(key: string, ttlSeconds: number, permit: Permit): () => void {
    const aliveMs = Math.min(Math.max(KEEP_ALIVE_MS_MIN, ttlSeconds * 500), TIMER_MS_MAX)
    let timer: NodeJS.Timeout | undefined
    let isStopped = false
    const scheduleNext = (): void => {
      if (!isStopped) timer = setTimeout(refresh, aliveMs)
    }
    const refresh = (): void => {
      const command = this.#refreshCommand(key, ttlSeconds)
      permit.write(command, scheduleNext)
    }
    scheduleNext()
    return () => {
      isStopped = true
      clearTimeout(timer)
    }
  }

  async #wait(directory: string, key: string, stop: AbortSignal): Promise<WaitResult> {
    for (;;) {
      const place = positionOf(this.#member.store.tree.find(directory), key)
      if (place === 'first') return { kind: 'acquired' }
      if (place === 'gone') return { kind: 'lost', why: 'the place in the queue expired or was released' }
      if (stop.aborted) return ENDED
      const ended = await this.#nextChange([place.behind, key], stop)
      if (ended !== undefined) return ended
    }
  }

  /** Resolves when one of the keys changes or `stop` is aborted. If watching cannot continue, resolves with the reason. */
  #nextChange(keys: readonly string[], stop: AbortSignal): Promise<WaitResult | undefined> {
    return new Promise((resolve) => {
      const watches: WatchResult[] = []
      const done = (ended?: WaitResult): void => {
        stop.removeEventListener('abort', stopped)
        for (const result of watches) if (result.kind === 'registered') result.watcher.cancel()
        resolve(ended)
      }
      const stopped = (): void => done()
      stop.addEventListener('abort', stopped)
      for (const path of keys) {
        const result = this.#member.store.watchers.watch({
          path,
          recursive: false,
          stream: false,
          since: 0,
          deliver: () => {
            done()
            return true
          },
          closed: () => done(ENDED),
        })
        watches.push(result)
        if (result.kind === 'full') {
          done({ kind: 'full', limit: 'watchersMax' })
          return
        }
      }
    })
  }

  /** Finds the place with this `index` or `value`, after a quorum read. */
  async #find(directory: string, index: string, value: string, permit: Permit): Promise<Node | LockResult> {
    const queue = await this.#readQueue(directory, permit)
    if ('kind' in queue) return queue
    const number = index.replace(/^0+(?=\d)/, '')
    const place = firstPlace(queue, (each) => (index === '' ? each.value === value : numberOf(each.key) === number))
    if (place !== undefined) return place
    const key = index === '' ? directory : `${directory}/${index}`
    return { kind: 'failed', error: this.#failure(ErrorCode.keyNotFound, key) }
  }

  /** Returns the lock's directory, after a quorum read. */
  async #readQueue(directory: string, permit: Permit): Promise<Node | Exclude<LockResult, { readonly kind: 'done' }>> {
    const refusal = await new Promise<ClusterRefusal | AccessDenial | undefined>((done) => permit.quorumRead(done))
    if (refusal !== undefined) return { kind: 'failed', error: refusal }
    const found = this.#member.store.tree.get(directory)
    if ('ok' in found) return { kind: 'failed', error: found }
    if (!found.dir) return { kind: 'failed', error: this.#failure(ErrorCode.notDirectory, directory) }
    return found
  }

  #failure(code: CommandFailure['code'], cause: string): CommandFailure {
    return { ok: false, code, cause, storeIndex: this.#member.store.storeIndex }
  }

  /** A refresh triggers no watches, so the waiters behind this place do not wake up. */
  #refresh(path: string, ttlSeconds: number, permit: Permit): Promise<ClusterWriteResult | AccessDenial> {
    return this.#write(this.#refreshCommand(path, ttlSeconds), permit)
  }

  #refreshCommand(path: string, ttlSeconds: number): Command {
    return { kind: 'update', path, value: '', ttl: this.#ttl(ttlSeconds), refresh: true }
  }

  #write(command: Command, permit: Permit): Promise<ClusterWriteResult | AccessDenial> {
    return new Promise((done) => permit.write(command, done))
  }

  #ttl(seconds: number): Ttl | undefined {
    if (seconds === 0) return undefined
    return { ms: seconds * 1000, expirationMs: this.#member.wallNowMs() + seconds * 1000 }
  }
}

function toLockResult(result: ClusterWriteResult | AccessDenial): LockResult {
  return result.ok ? { kind: 'done', text: '' } : { kind: 'failed', error: result }
}
