/**
 * The locks of etcd 0.4. A lock is a queue of in-order keys, one entry for each client. The client of the first entry holds the lock.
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
import { entryIndexOf, firstEntry, positionOf } from './queue.ts'

/** The directory of all locks. It is hidden, like all of etcd's internal keys. */
export const LOCKS_DIRECTORY = '/_etcd/mod/lock'
/** The value of a queue entry whose client gave none. */
const NO_VALUE = '-'
/** The minimum interval between refreshes of a waiting entry, since each refresh is a write. */
const KEEP_ALIVE_MS_MIN = 500
/** The longest delay of a timer, about 25 days. Longer timeouts are capped to it. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** The result of a lock request. */
export type LockResult =
  | { readonly kind: 'done'; readonly text: string }
  /** A store error, a cluster failure or an access denial. */
  | { readonly kind: 'failed'; readonly error: CommandFailure | ClusterRefusal | AccessDenial }
  /** The queue entry no longer exists, or the wait has timed out. `why` is the message for the client. */
  | { readonly kind: 'lost'; readonly why: string }
  /** A limit of this member is reached. */
  | { readonly kind: 'full'; readonly limit: 'locksMax' | 'watchersMax' }

export interface AcquireRequest {
  /** The lock's directory. */
  readonly directory: string
  /** Empty for no value. If a queue entry with this value already exists, it is reused. */
  readonly value: string
  /** 0 means that the queue entry never expires. */
  readonly ttlSeconds: number
  /** How long to wait. If undefined, the request waits until the client disconnects. */
  readonly waitMsMax: number | undefined
  /** Aborted when the client disconnects or the member stops. */
  readonly signal: AbortSignal
  /** Called once if the request has to wait behind another entry. */
  readonly onQueued: () => void
  readonly permit: Permit
  readonly socket: ClientSocket
}

type WaitResult = { readonly kind: 'acquired' } | Exclude<LockResult, { readonly kind: 'done' }>

const WAIT_ENDED = { kind: 'lost', why: 'waiting ended before the lock was acquired' } as const

/** The lock operations on one member. */
export class Locks {
  readonly #member: MemberPort
  readonly #waiterLimit: SharedLimit

  /** @param waiterLimit Limits the requests that wait for locks. */
  constructor(member: MemberPort, waiterLimit: SharedLimit) {
    this.#member = member
    this.#waiterLimit = waiterLimit
  }

  /** Adds an entry to the queue and waits until it is first. On success, `text` is the entry's index. */
  async acquire(request: AcquireRequest): Promise<LockResult> {
    if (!this.#waiterLimit.tryAcquire(request.socket)) return { kind: 'full', limit: 'locksMax' }
    try {
      return await this.#acquire(request)
    } finally {
      this.#waiterLimit.release(request.socket)
    }
  }

  /** Sets a new TTL on the queue entry with this `index` or `value`. */
  async renew(
    directory: string,
    index: string,
    value: string,
    ttlSeconds: number,
    permit: Permit,
  ): Promise<LockResult> {
    const entry = await this.#find(directory, index, value, permit)
    if ('kind' in entry) return entry
    const newValue = value === '' ? (entry.value ?? '') : value
    const ttl = this.#ttl(ttlSeconds)
    return toLockResult(
      await this.#write({ kind: 'update', path: entry.key, value: newValue, ttl, refresh: false }, permit),
    )
  }

  /** Deletes the queue entry with this `index` or `value`. */
  async release(directory: string, index: string, value: string, permit: Permit): Promise<LockResult> {
    const entry = await this.#find(directory, index, value, permit)
    if ('kind' in entry) return entry
    return toLockResult(await this.#write({ kind: 'delete', path: entry.key, dir: false, recursive: false }, permit))
  }

  /** Returns the index or the value of the entry that holds the lock, or an empty text if the lock is free. */
  async holder(directory: string, field: 'index' | 'value', permit: Permit): Promise<LockResult> {
    const queue = await this.#readQueue(directory, permit)
    if ('kind' in queue) return queue
    const first = firstEntry(queue, () => true)
    if (first === undefined) return { kind: 'done', text: '' }
    return { kind: 'done', text: field === 'index' ? entryIndexOf(first.key) : (first.value ?? '') }
  }

  async #acquire(request: AcquireRequest): Promise<LockResult> {
    const { directory, value, permit } = request
    if (value !== '') {
      const queue = await this.#readQueue(directory, permit)
      if ('kind' in queue) {
        if (queue.kind !== 'failed' || !('code' in queue.error)) return queue
      } else {
        const existing = firstEntry(queue, (entry) => entry.value === value)
        if (existing !== undefined) return this.#awaitLock(request, existing.key)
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
    // The client is no longer waiting and does not have the entry's index, so delete the entry.
    if (result.kind !== 'done')
      await new Promise((done) => permit.rollBack({ kind: 'delete', path: key, dir: false, recursive: false }, done))
    return result
  }

  /** Waits until the entry at `key` is the first. */
  async #awaitLock(request: AcquireRequest, key: string): Promise<LockResult> {
    const { directory, ttlSeconds, waitMsMax, signal, permit } = request
    const isBehind = typeof positionOf(this.#member.store.tree.find(directory), key) === 'object'
    if (isBehind && waitMsMax !== 0) request.onQueued()
    const timeout = waitMsMax === undefined ? undefined : AbortSignal.timeout(Math.min(waitMsMax, TIMER_MS_MAX))
    const stop = timeout === undefined ? signal : AbortSignal.any([signal, timeout])
    const stopKeepAlive = ttlSeconds === 0 ? undefined : this.#keepAlive(key, ttlSeconds, permit)
    let waitResult: WaitResult
    try {
      waitResult = await this.#wait(directory, key, stop)
    } finally {
      stopKeepAlive?.()
    }
    if (waitResult.kind !== 'acquired') return waitResult
    if (signal.aborted) return WAIT_ENDED
    if (!permit.isValid()) return { kind: 'failed', error: { ok: false, denied: permit.caller } }
    if (ttlSeconds !== 0) {
      const refreshed = await this.#refresh(key, ttlSeconds, permit)
      if (!refreshed.ok) return { kind: 'failed', error: refreshed }
    }
    return { kind: 'done', text: entryIndexOf(key) }
  }

  /** Refreshes an entry twice per TTL, one refresh at a time. Returns a function that stops the refreshing. */
  #keepAlive(key: string, ttlSeconds: number, permit: Permit): () => void {
    const refreshIntervalMs = Math.min(Math.max(KEEP_ALIVE_MS_MIN, ttlSeconds * 500), TIMER_MS_MAX)
    let timer: NodeJS.Timeout | undefined
    let isStopped = false
    const scheduleNext = (): void => {
      if (!isStopped) timer = setTimeout(refresh, refreshIntervalMs)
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
      const entry = positionOf(this.#member.store.tree.find(directory), key)
      if (entry === 'first') return { kind: 'acquired' }
      if (entry === 'gone') return { kind: 'lost', why: 'the place in the queue expired or was released' }
      if (stop.aborted) return WAIT_ENDED
      const ended = await this.#nextChange([entry.behind, key], stop)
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
          onClosed: () => done(WAIT_ENDED),
        })
        watches.push(result)
        if (result.kind === 'full') {
          done({ kind: 'full', limit: 'watchersMax' })
          return
        }
      }
    })
  }

  /** Finds the queue entry with this `index` or `value`, after a quorum read. */
  async #find(directory: string, index: string, value: string, permit: Permit): Promise<Node | LockResult> {
    const queue = await this.#readQueue(directory, permit)
    if ('kind' in queue) return queue
    const number = index.replace(/^0+(?=\d)/, '')
    const entry = firstEntry(queue, (each) => (index === '' ? each.value === value : entryIndexOf(each.key) === number))
    if (entry !== undefined) return entry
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

  /** A refresh triggers no watches, so the waiters behind this entry do not wake up. */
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
