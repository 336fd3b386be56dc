/**
 * etcd's v2 store, as far as it stands in a data directory: a snapshot, and the requests that came after it.
 *
 * Owns: its three parts (the cluster, the keys, users and roles) with the one index that they share, the events of the keys, what
 * each request does, and etcd's time. The rules are those of muster's own keyspace, which is built to match etcd's. Leaves to others: files, and what
 * becomes of it here (`rows.ts`).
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
import { unsuitable } from './errors.ts'
import type { EtcdRequest } from './requests.ts'

/** Where clients' keys are. */
const KEYS = '/1'
/** Where a member publishes its name and client URLs. */
const ATTRIBUTES = /^(\/0\/members\/[0-9a-f]+)\/attributes$/

/** The versions of etcd that carry out requests differently. Before 2.2, in-order keys have no leading zeros. */
export type Dialect = '2.0' | '2.1' | 'later'

/** A node in a snapshot. */
interface NodeJson {
  readonly Path: string
  readonly CreatedIndex: number
  readonly ModifiedIndex: number
  readonly ExpireTime: string
  readonly Value: string
  /** Null for a key. */
  readonly Children: Readonly<Record<string, NodeJson>> | null
}

/** A node in an event. */
interface ViewJson {
  readonly key: string
  readonly value?: string
  readonly dir?: boolean
  readonly expiration?: string
  readonly ttl?: number
  readonly modifiedIndex?: number
  readonly createdIndex?: number
}

interface EventJson {
  readonly action: Event['action']
  readonly node: ViewJson
  readonly prevNode?: ViewJson
}

/** The store in a snapshot, as far as it matters here. */
interface StoreJson {
  readonly Root: NodeJson
  readonly CurrentIndex: number
  readonly CurrentVersion: number
  readonly Stats: Readonly<Record<string, number>>
  readonly WatcherHub: {
    readonly EventHistory: {
      readonly StartIndex: number
      /** A ring. */
      readonly Queue: {
        readonly Events: readonly (EventJson | null)[]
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
 * etcd tells moments apart by the nanosecond, and what falls due first expires first. A number holds so many nanoseconds exactly for 104 days.
 * So the trees here count them from 50 days before the time with which the log begins.
 */
const DAYS_BEFORE = 50n
const DAY_NS = 86_400_000_000_000n
const MS_NS = 1_000_000n

export class EtcdStore {
  readonly keys = new Keyspace()
  /** `/0/…` and `/2/…`: what clients never see as keys. */
  readonly books = new Keyspace()
  readonly counters: Counters = zeroCounters()
  /** Of the keys, oldest first. */
  readonly events: Event[] = []
  /** Events up to this index are gone. */
  clearedTo = 0
  /** Whose rules `carryOut` follows. */
  dialect: Dialect = 'later'
  readonly #epochNs: bigint
  #clock: number
  #isTimeKnown = false
  #index = 0

  /** @param startNs When the log begins, as far as is known. Nanoseconds since 1970. */
  constructor(startNs: bigint) {
    this.#epochNs = startNs - DAYS_BEFORE * DAY_NS
    this.#clock = this.#timeOf(startNs)
  }

  /** Whether `clockMs` tells when the log ends. */
  get isTimeKnown(): boolean {
    return this.#isTimeKnown
  }

  /** When etcd last looked for keys that fall due. Milliseconds since 1970. */
  get clockMs(): number {
    return Number((this.#epochNs + BigInt(this.#clock)) / MS_NS)
  }

  get index(): number {
    return this.#index
  }

  /** Fills an empty store with a snapshot. @throws Error for JSON that is no such thing. */
  load(json: string): void {
    const { Root, CurrentIndex, CurrentVersion, Stats, WatcherHub } = JSON.parse(json) as StoreJson
    if (CurrentVersion !== VERSION) throw new Error(`its store has version ${CurrentVersion}, and ${VERSION} is known`)
    for (const part of Object.values(Root.Children ?? {})) this.#hang(part)
    this.#index = CurrentIndex
    for (const name of Object.keys(this.counters) as (keyof Counters)[]) this.counters[name] = Stats[name] ?? 0
    const { StartIndex, Queue } = WatcherHub.EventHistory
    this.clearedTo = Math.max(0, StartIndex - 1)
    for (let at = 0; at < Queue.Size; at += 1) {
      const event = Queue.Events[(Queue.Front + at) % Queue.Capacity]
      if (event !== null && event !== undefined && isKey(event.node.key)) this.events.push(readEvent(event))
    }
  }

  /**
   * @param nextSyncNs When the next SYNC was, if there was one.
   * @throws TakeoverError where it cannot be known what etcd did.
   */
  carryOut(request: EtcdRequest, nextSyncNs?: bigint): void {
    // A member may be removed while its attributes are on their way.
    const member = ATTRIBUTES.exec(request.path)?.[1]
    if (member !== undefined && this.books.find(member) === undefined) return
    if (request.method === 'SYNC') this.#expire(this.#timeOf(request.timeNs))
    else if (request.method !== 'GET' && request.method !== 'QGET') {
      this.#write(request, nextSyncNs === undefined ? this.#clock : this.#timeOf(nextSyncNs))
    }
  }

  #write(request: EtcdRequest, now: number): void {
    const isOfKeys = isKey(request.path)
    const tree = isOfKeys ? this.keys : this.books
    tree.advanceTo(this.#index)
    const path = isOfKeys ? request.path.slice(KEYS.length) || '/' : trimmed(request.path)
    const { expirationNs } = request
    const ttl =
      expirationNs === undefined
        ? undefined
        : { ms: this.#timeOf(expirationNs) - now, expirationMs: wholeMs(expirationNs) }
    // etcd asks for no SYNC while nothing falls due, which may be for days.
    if (ttl !== undefined && this.keys.nextDue() === undefined) this.#isTimeKnown = false
    const { kind, outcome } = carryOut(tree, path, request, ttl, now, this.dialect)
    if (this.dialect === '2.0' && isOfKeys && !outcome.ok && dependsOnRelease(request, tree.find(path))) {
      throw unsuitable(
        `etcd 2.0 wrote them, and its releases disagree about a ${request.method} of ${path} in the log; start that etcd again, and copy its keys with muster import --from`,
      )
    }
    this.#index = tree.storeIndex
    countOutcome(this.counters, kind, outcome)
    if (isOfKeys && outcome.ok && !outcome.event.refresh) this.#happened(outcome.event, now)
  }

  /** What is left of times to live was reckoned in nanoseconds, and of at most 54 days. */
  #happened(event: Event, now: number): void {
    const nowMs = wholeMs(this.#epochNs + BigInt(now))
    const told = (view: NodeView): NodeView =>
      view.expirationMs === undefined ? view : { ...view, ttlSeconds: ttlSeconds(view.expirationMs, nowMs) }
    this.events.push({ ...event, node: told(event.node), prevNode: event.prevNode && told(event.prevNode) })
  }

  /** In the time of these trees. 0 would mean never. */
  #timeOf(ns: bigint): number {
    return Math.max(1, Number(ns - this.#epochNs))
  }

  #expire(time: number): void {
    this.#clock = Math.max(this.#clock, time)
    this.#isTimeKnown = true
    this.keys.advanceTo(this.#index)
    while (this.keys.dueAt(time) !== undefined) {
      expire(this.keys, time, (event) => {
        this.counters.expireCount += 1
        this.#happened(event, time)
      })
    }
    this.#index = this.keys.storeIndex
  }

  #hang({ Path, CreatedIndex, ModifiedIndex, ExpireTime, Value, Children: children }: NodeJson): void {
    const tree = isKey(Path) ? this.keys : this.books
    const path = isKey(Path) ? Path.slice(KEYS.length) : Path
    const expirationNs = ExpireTime.startsWith('0001-') ? undefined : nanoseconds(ExpireTime)
    const due = expirationNs === undefined ? 0 : this.#timeOf(expirationNs)
    const expirationMs = wholeMs(expirationNs ?? 0n)
    if (path !== '') {
      const node =
        children === null
          ? makeFile(path, Value, CreatedIndex, ModifiedIndex, due, expirationMs)
          : makeDirectory(path, CreatedIndex, due, expirationMs, new Children())
      tree.put(tree.walk(path), path, node, CreatedIndex)
    }
    for (const child of Object.values(children ?? {})) this.#hang(child)
  }
}

type Answered = { readonly kind: Parameters<typeof countOutcome>[1]; readonly outcome: Outcome }

/** As etcd chooses the operation of its store. */
function carryOut(
  tree: Keyspace,
  path: string,
  request: EtcdRequest,
  ttl: Ttl | undefined,
  clock: number,
  dialect: Dialect,
): Answered {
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

function isKey(path: string): boolean {
  return path === KEYS || path.startsWith(`${KEYS}/`)
}

/** etcd makes its folder of users with a slash behind. */
function trimmed(path: string): string {
  return path.replace(/\/+$/, '') || '/'
}

function readEvent({ action, node, prevNode }: EventJson): Event {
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
}: ViewJson): NodeView {
  const expirationMs = expiration === undefined ? undefined : wholeMs(nanoseconds(expiration))
  return { key: key.slice(KEYS.length) || '/', value, dir, expirationMs, ttlSeconds: ttl, modifiedIndex, createdIndex }
}

/** Of a date with up to nine digits behind the second. */
function nanoseconds(text: string): bigint {
  const fraction = /\.(\d+)/.exec(text)?.[1] ?? ''
  return BigInt(Date.parse(text.replace(/\.\d+/, ''))) * MS_NS + BigInt(fraction.padEnd(9, '0'))
}

/** Rounded up. */
function wholeMs(ns: bigint): number {
  return Number((ns + MS_NS - 1n) / MS_NS)
}
