/**
 * Reconstructs etcd's v2 store from a snapshot and the requests that follow it in the log.
 *
 * The store has three parts (cluster, keys, and users and roles) that share one index. Requests are executed by muster's own keyspace,
 * whose rules match etcd's. `rows.ts` converts the result to muster's rows.
 */

import type { Ttl } from '../../store/commands/command.ts'
import type { Outcome } from '../../store/commands/outcome.ts'
import { type Event, makeEvent } from '../../store/events/event.ts'
import { type Counters, zeroCounters } from '../../store/saving/rows.ts'
import { Children } from '../../store/tree/children.ts'
import { Keyspace } from '../../store/tree/keyspace.ts'
import { makeDirectory, makeFile, type Node, type NodeView, ttlSeconds } from '../../store/tree/node.ts'
import { childPath, ROOT } from '../../store/tree/path.ts'
import { compareAndDelete, compareAndSwap } from '../../store/writes/comparisons.ts'
import { countOutcome } from '../../store/writes/counters.ts'
import { expire, remove } from '../../store/writes/removals.ts'
import { create, set, update } from '../../store/writes/writes.ts'
import { etcdDataUnsuitable } from './errors.ts'
import type { EtcdRequest } from './requests.ts'

/** The prefix of client keys in etcd's store. */
const KEYS_PREFIX = '/1'
/** Where a member publishes its name and client URLs. */
const ATTRIBUTES = /^(\/0\/members\/[0-9a-f]+)\/attributes$/

/** The etcd versions that execute requests differently. Before 2.2, in-order keys have no leading zeros. */
export type Dialect = '2.0' | '2.1' | 'later'

/** A node in a snapshot. */
interface EtcdNodeJson {
  readonly Path: string
  readonly CreatedIndex: number
  readonly ModifiedIndex: number
  readonly ExpireTime: string
  readonly Value: string
  /** Null for a key. */
  readonly Children: Readonly<Record<string, EtcdNodeJson>> | null
}

/** A node in an event. */
interface EtcdEventNodeJson {
  readonly key: string
  readonly value?: string
  readonly dir?: boolean
  readonly expiration?: string
  readonly ttl?: number
  readonly modifiedIndex?: number
  readonly createdIndex?: number
}

interface EtcdEventJson {
  readonly action: Event['action']
  readonly node: EtcdEventNodeJson
  readonly prevNode?: EtcdEventNodeJson
}

/** The fields of a store snapshot that are used here. */
interface StoreJson {
  readonly Root: EtcdNodeJson
  readonly CurrentIndex: number
  readonly CurrentVersion: number
  readonly Stats: Readonly<Record<string, number>>
  readonly WatcherHub: {
    readonly EventHistory: {
      readonly StartIndex: number
      /** A ring buffer. */
      readonly Queue: {
        readonly Events: readonly (EtcdEventJson | null)[]
        readonly Size: number
        readonly Front: number
        readonly Capacity: number
      }
    }
  }
}

/** The only version of the store's JSON that there ever was. */
const VERSION = 2

/**
 * etcd orders expirations by the nanosecond. A JavaScript number holds nanoseconds exactly for only 104 days, so times here are relative to
 * an epoch 50 days before the start of the log.
 */
const EPOCH_OFFSET_DAYS = 50n
const DAY_NS = 86_400_000_000_000n
const MS_NS = 1_000_000n

export class EtcdStore {
  readonly keys = new Keyspace()
  /** etcd's internal keys, `/0/…` and `/2/…`, which clients never see. */
  readonly internal = new Keyspace()
  readonly counters: Counters = zeroCounters()
  /** The events of client keys, oldest first. */
  readonly events: Event[] = []
  /** Events up to this index have been discarded. */
  clearedTo = 0
  /** The etcd version whose rules `execute` follows. */
  dialect: Dialect = 'later'
  readonly #epochNs: bigint
  #clock: number
  #isTimeKnown = false
  #index = 0

  /** @param startNs The approximate start time of the log, in nanoseconds since 1970. */
  constructor(startNs: bigint) {
    this.#epochNs = startNs - EPOCH_OFFSET_DAYS * DAY_NS
    this.#clock = this.#timeOf(startNs)
  }

  /** Whether `clockMs` is the time at which the log ends. */
  get isTimeKnown(): boolean {
    return this.#isTimeKnown
  }

  /** When etcd last checked for expired keys, in milliseconds since 1970. */
  get clockMs(): number {
    return Number((this.#epochNs + BigInt(this.#clock)) / MS_NS)
  }

  get index(): number {
    return this.#index
  }

  /** Loads a snapshot into an empty store. @throws Error if the JSON is not a valid snapshot. */
  load(json: string): void {
    const { Root, CurrentIndex, CurrentVersion, Stats, WatcherHub } = JSON.parse(json) as StoreJson
    if (CurrentVersion !== VERSION) throw new Error(`its store has version ${CurrentVersion}, and ${VERSION} is known`)
    for (const part of Object.values(Root.Children ?? {})) this.#insertSubtree(part)
    this.#index = CurrentIndex
    for (const name of Object.keys(this.counters) as (keyof Counters)[]) this.counters[name] = Stats[name] ?? 0
    const { StartIndex, Queue } = WatcherHub.EventHistory
    this.clearedTo = Math.max(0, StartIndex - 1)
    for (let at = 0; at < Queue.Size; at += 1) {
      const event = Queue.Events[(Queue.Front + at) % Queue.Capacity]
      if (event !== null && event !== undefined && isClientPath(event.node.key)) this.events.push(readEvent(event))
    }
  }

  /**
   * @param nextSyncNs The time of the next SYNC request, if there is one.
   * @throws TakeoverError if etcd's result cannot be determined.
   */
  execute(request: EtcdRequest, nextSyncNs?: bigint): void {
    // A member may be removed while its attribute update is in flight.
    const member = ATTRIBUTES.exec(request.path)?.[1]
    if (member !== undefined && this.internal.find(member) === undefined) return
    if (request.method === 'SYNC') this.#expire(this.#timeOf(request.timeNs))
    else if (request.method !== 'GET' && request.method !== 'QGET') {
      this.#write(request, nextSyncNs === undefined ? this.#clock : this.#timeOf(nextSyncNs))
    }
  }

  #write(request: EtcdRequest, now: number): void {
    const isClientKey = isClientPath(request.path)
    const tree = isClientKey ? this.keys : this.internal
    tree.advanceIndexTo(this.#index)
    const path = isClientKey ? request.path.slice(KEYS_PREFIX.length) || '/' : trimTrailingSlash(request.path)
    const { expirationNs } = request
    const ttl =
      expirationNs === undefined
        ? undefined
        : { ms: this.#timeOf(expirationNs) - now, expirationMs: ceilMs(expirationNs) }
    // etcd proposes no SYNC while no key has a TTL, which may be for days.
    if (ttl !== undefined && this.keys.nextToExpire() === undefined) this.#isTimeKnown = false
    const { kind, outcome } = execute(tree, path, request, ttl, now, this.dialect)
    if (this.dialect === '2.0' && isClientKey && !outcome.ok && dependsOnRelease(request, tree.find(path))) {
      throw etcdDataUnsuitable(
        `etcd 2.0 wrote them, and its releases disagree about a ${request.method} of ${path} in the log; start that etcd again, and copy its keys with muster import --from`,
      )
    }
    this.#index = tree.storeIndex
    countOutcome(this.counters, kind, outcome)
    if (isClientKey && outcome.ok && !outcome.event.refresh) this.#recordEvent(outcome.event, now)
  }

  /** Recomputes the remaining TTLs in the event. The keyspace computed them from nanoseconds, and capped them at 54 days. */
  #recordEvent(event: Event, now: number): void {
    const nowMs = ceilMs(this.#epochNs + BigInt(now))
    const withRemainingTtl = (view: NodeView): NodeView =>
      view.expirationMs === undefined ? view : { ...view, ttlSeconds: ttlSeconds(view.expirationMs, nowMs) }
    this.events.push({
      ...event,
      node: withRemainingTtl(event.node),
      prevNode: event.prevNode && withRemainingTtl(event.prevNode),
    })
  }

  /** Converts to nanoseconds since this store's epoch. The result is at least 1, since 0 means never. */
  #timeOf(ns: bigint): number {
    return Math.max(1, Number(ns - this.#epochNs))
  }

  #expire(time: number): void {
    this.#clock = Math.max(this.#clock, time)
    this.#isTimeKnown = true
    this.keys.advanceIndexTo(this.#index)
    while (this.keys.firstExpiredAt(time) !== undefined) {
      expire(this.keys, time, (event) => {
        this.counters.expireCount += 1
        this.#recordEvent(event, time)
      })
    }
    this.#index = this.keys.storeIndex
  }

  #insertSubtree({ Path, CreatedIndex, ModifiedIndex, ExpireTime, Value, Children: children }: EtcdNodeJson): void {
    const tree = isClientPath(Path) ? this.keys : this.internal
    const path = isClientPath(Path) ? Path.slice(KEYS_PREFIX.length) : Path
    const expirationNs = ExpireTime.startsWith('0001-') ? undefined : nanoseconds(ExpireTime)
    const deadline = expirationNs === undefined ? 0 : this.#timeOf(expirationNs)
    const expirationMs = ceilMs(expirationNs ?? 0n)
    if (path !== '') {
      const node =
        children === null
          ? makeFile(path, Value, CreatedIndex, ModifiedIndex, deadline, expirationMs)
          : makeDirectory(path, CreatedIndex, deadline, expirationMs, new Children())
      tree.put(tree.walk(path), path, node, CreatedIndex)
    }
    for (const child of Object.values(children ?? {})) this.#insertSubtree(child)
  }
}

type ExecutedRequest = { readonly kind: Parameters<typeof countOutcome>[1]; readonly outcome: Outcome }

/** Selects the store operation for a request as etcd does, and executes it. */
function execute(
  tree: Keyspace,
  path: string,
  request: EtcdRequest,
  ttl: Ttl | undefined,
  clock: number,
  dialect: Dialect,
): ExecutedRequest {
  const { method, value, dir, prevValue, prevExist, recursive, refresh } = request
  const prevIndex = request.prevIndex > BigInt(Number.MAX_SAFE_INTEGER) ? request.prevIndex : Number(request.prevIndex)
  const isCompared = request.prevIndex !== 0n || prevValue !== ''
  if (method === 'DELETE') {
    if (isCompared) {
      const command = { kind: 'compareAndDelete', path, prevIndex, prevValue } as const
      return { kind: 'compareAndDelete', outcome: compareAndDelete(tree, command, clock) }
    }
    return { kind: 'delete', outcome: remove(tree, { kind: 'delete', path, dir, recursive }, clock) }
  }
  if (method === 'POST' || prevExist === false) {
    const isUnpadded = method === 'POST' && dialect !== 'later'
    const name = isUnpadded ? childPath(path, String(tree.storeIndex + 1)) : path
    const command = { kind: 'create', path: name, value, dir, ttl, inOrder: method === 'POST' && !isUnpadded } as const
    return { kind: 'create', outcome: create(tree, command, clock) }
  }
  if (isCompared) {
    const command = { kind: 'compareAndSwap', path, value, ttl, refresh, prevIndex, prevValue } as const
    return { kind: 'compareAndSwap', outcome: compareAndSwap(tree, command, clock) }
  }
  if (prevExist === true) {
    return { kind: 'update', outcome: update(tree, { kind: 'update', path, value, ttl, refresh }, clock) }
  }
  return { kind: 'set', outcome: set(tree, { kind: 'set', path, value, dir, ttl, refresh }, clock) }
}

/**
 * Whether a request that failed here succeeded on early releases of etcd 2.0. They ignored a comparison beside `prevExist=true`, and let
 * clients delete the root. The log does not name the release.
 */
function dependsOnRelease(request: EtcdRequest, node: Node | undefined): boolean {
  const { method, prevExist, prevIndex, prevValue, recursive } = request
  if (method === 'DELETE') return recursive && node?.key === ROOT
  return method === 'PUT' && prevExist === true && (prevIndex !== 0n || prevValue !== '') && node !== undefined
}

function isClientPath(path: string): boolean {
  return path === KEYS_PREFIX || path.startsWith(`${KEYS_PREFIX}/`)
}

/** etcd creates its users directory with a trailing slash. */
function trimTrailingSlash(path: string): string {
  return path.replace(/\/+$/, '') || '/'
}

function readEvent({ action, node, prevNode }: EtcdEventJson): Event {
  const view = viewOf(node)
  const isCreated = prevNode === undefined && (action === 'set' || action === 'create')
  const before = prevNode === undefined ? undefined : viewOf(prevNode)
  return makeEvent(view.modifiedIndex, action, view, before, isCreated, false)
}

function viewOf({
  key,
  value,
  dir = false,
  expiration,
  ttl = 0,
  modifiedIndex = 0,
  createdIndex = 0,
}: EtcdEventNodeJson): NodeView {
  const expirationMs = expiration === undefined ? undefined : ceilMs(nanoseconds(expiration))
  return {
    key: key.slice(KEYS_PREFIX.length) || '/',
    value,
    dir,
    expirationMs,
    ttlSeconds: ttl,
    modifiedIndex,
    createdIndex,
  }
}

/** Parses a date with up to nine fractional digits into nanoseconds since 1970. */
function nanoseconds(text: string): bigint {
  const fraction = /\.(\d+)/.exec(text)?.[1] ?? ''
  return BigInt(Date.parse(text.replace(/\.\d+/, ''))) * MS_NS + BigInt(fraction.padEnd(9, '0'))
}

function ceilMs(ns: bigint): number {
  return Number((ns + MS_NS - 1n) / MS_NS)
}
