/**
 * The registered services of a member, kept once for Consul's API, DNS and metrics.
 *
 * Owns: building it when somebody asks and dropping it when nobody does, following the store, the index of each service. Leaves to others:
 * what keys mean (`service-keys.ts`), one service (`service-entry.ts`), who may see what (each reader).
 *
 * Applying an entry only notes what it has touched. The keys are read in a later turn of the loop, a slice at a time.
 */
import { META_NAME } from '../../catalog/layouts/services.ts'
import type { CatalogListener, CatalogPort } from '../../http/consul/ports.ts'
import type { Event } from '../../store/events/event.ts'
import type { StateMachine, StoreObserver } from '../../store/state-machine.ts'
import type { Node } from '../../store/tree/node.ts'
import { type Room, ServiceEntry } from './service-entry.ts'
import {
  concernOf,
  heartbeatOf,
  idsIn,
  type LastChanges,
  lastChangesIn,
  SERVICES,
  servicesBelow,
} from './service-keys.ts'

/** How long the catalog holds the loop at a time. Milliseconds. */
const SLICE_MS = 2
/** It is dropped when nobody has asked or listened for so long, or twice that. Milliseconds. */
const IDLE_MS = 10 * 60_000

/** A second copy of a value is not worth avoiding up to this length. */
const COPIED_CHARS_MAX = 32

/** What has to be read again of one service. Bounded by the keys that the store has, or had a moment ago. */
interface Touched {
  readonly ids: Set<string>
  /** All of it. */
  isWhole: boolean
  /** Of the last event. */
  index: number
  /**
   * There was more than one event. Even if they cancel out, a client may have seen the state between them at another member, and must not
   * be left waiting with that.
   */
  isRepeated: boolean
}

export class MemberCatalog implements CatalogPort {
  readonly directory = SERVICES
  /** How often a service may have come or gone. */
  reshapes = 0
  readonly #store: StateMachine
  readonly #wholeRoom: Readonly<Room>
  #room: Room
  readonly #services = new Map<string, ServiceEntry>()
  readonly #touched = new Map<string, Touched>()
  /** Each touches many services, a step at a time. It belongs to an entry of `#touched`, and ends before that is published. */
  readonly #sweeps: Generator<void, void, void>[] = []
  readonly #listeners = new Set<CatalogListener>()
  /** Since the listeners were told. Undefined: anything. */
  #changed: Set<string> | undefined = new Set()
  /** While the whole tree is read. */
  #past: LastChanges | undefined
  #work: PromiseWithResolvers<void> | undefined
  #index = 0
  /** Of services that do not exist. */
  #missingIndex = 0
  #version = 0
  #idleTimer: NodeJS.Timeout | undefined
  #wasAsked = false

  readonly #observer: StoreObserver = {
    onEvent: (event, removed) => this.#happened(event, removed),
    onAuthChanged: () => {
      this.#changed = undefined
      this.#workSoon()
    },
    onSnapshotInstalled: () => this.#readAll(),
  }

  constructor(store: StateMachine, room: Readonly<Room>) {
    this.#store = store
    this.#wholeRoom = room
    this.#room = { ...room }
  }

  get index(): number {
    return this.#index
  }

  get version(): number {
    return this.#version
  }

  sync(): Promise<void> {
    this.#wasAsked = true
    if (this.#idleTimer === undefined) {
      this.#idleTimer = setInterval(() => this.#dropIfIdle(), IDLE_MS).unref()
      this.#store.observers.add(this.#observer)
      this.#readAll()
    }
    return this.#work?.promise ?? Promise.resolve()
  }

  onIncomplete(view: 'tags' | 'consul'): void {
    this.#wholeRoom.onIncomplete(view)
  }

  indexOf(name: string): number {
    return this.#services.get(name)?.index ?? this.#missingIndex
  }

  service(name: string): ServiceEntry | undefined {
    return this.#services.get(name)
  }

  /** A name with a slash is a directory deeper, and what only stands between is no service. */
  *services(): Generator<ServiceEntry, void, void> {
    for (const service of this.#services.values()) {
      const directory = service.size > 0 ? undefined : service.directory
      const isBetween = !servicesBelow('', directory).next().done && directory?.children?.has(META_NAME) !== true
      if (!isBetween) yield service
    }
  }

  listen(listener: CatalogListener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Frees everything. The next question builds it anew. */
  drop(): void {
    clearInterval(this.#idleTimer)
    this.#idleTimer = undefined
    this.#store.observers.delete(this.#observer)
    this.#services.clear()
    this.#touched.clear()
    this.#sweeps.length = 0
    this.#room = { ...this.#wholeRoom }
  }

  #dropIfIdle(): void {
    if (!this.#wasAsked && this.#listeners.size === 0 && this.#work === undefined) this.drop()
    this.#wasAsked = false
  }

  #readAll(): void {
    const past = lastChangesIn(this.#store.history)
    this.#past = past
    this.#changed = undefined
    this.#missingIndex = Math.max(this.#missingIndex, past.floor)
    this.#index = Math.max(this.#index, past.floor)
    this.#touch('', undefined, past.floor)
    this.#sweeps.push(this.#touchAll(past.floor))
  }

  *#touchAll(index: number): Generator<void, void, void> {
    for (const name of this.#services.keys()) yield this.#touch(name, undefined, index)
  }

  #happened(event: Event, removed: Node | undefined): void {
    const concern = concernOf(event)
    if (concern === undefined) return this.#relink(event)
    this.#touch(concern.name, concern.id, event.index)
    if (removed?.children?.directories !== undefined) this.#sweeps.push(this.#touchBelow(removed, event.index))
  }

  *#touchBelow(removed: Node, index: number): Generator<void, void, void> {
    const gone = [removed]
    // The list grows while it is gone through.
    for (const directory of gone) {
      for (const child of servicesBelow('', directory)) {
        const below = directory.children?.get(child) as Node
        this.#touch(below.key.slice(SERVICES.length + 1), undefined, index)
        gone.push(below)
        yield
      }
    }
  }

  /** The tree has an equal string in place of the one that the catalog holds, which would be a second copy. */
  #relink(event: Event): void {
    const beat = (event.node.value?.length ?? 0) > COPIED_CHARS_MAX ? heartbeatOf(event) : undefined
    if (beat?.id !== undefined) this.#services.get(beat.name)?.relink(beat.id, event.node.value as string)
  }

  #touch(name: string, id: string | undefined, index: number): void {
    let touched = this.#touched.get(name)
    if (touched === undefined) {
      touched = { ids: new Set(), isWhole: false, index, isRepeated: false }
      this.#touched.set(name, touched)
    } else touched.isRepeated = true
    touched.index = Math.max(touched.index, index)
    if (id === undefined) touched.isWhole = true
    else touched.ids.add(id)
    this.#workSoon()
  }

  #workSoon(): void {
    if (this.#work !== undefined) return
    const work = Promise.withResolvers<void>()
    this.#work = work
    const steps = this.#steps()
    const slice = (): void => {
      const endMs = performance.now() + SLICE_MS
      while (!steps.next().done) {
        if (performance.now() >= endMs) return void setImmediate(slice)
      }
      this.#work = undefined
      this.#tell()
      work.resolve()
    }
    setImmediate(slice)
  }

  *#steps(): Generator<void, void, void> {
    // The map grows while it is gone through.
    for (const [name, touched] of this.#touched) {
      const service = this.#services.get(name) ?? new ServiceEntry(name, this.#missingIndex, this.#room)
      let hasChanged = false
      while (touched.isWhole || touched.ids.size > 0 || this.#sweeps.length > 0) {
        for (const sweep of this.#sweeps.splice(0)) yield* sweep
        if (touched.isWhole) yield* this.#widen(service, touched)
        for (const id of touched.ids) {
          touched.ids.delete(id)
          if (service.update(id, this.#directoryOf(name))) hasChanged = true
          yield
        }
      }
      if (this.#touched.delete(name) && name !== '') this.#publish(service, touched, hasChanged)
      yield
    }
    this.#past = undefined
  }

  /** Turns "all of it" into ids. While the whole tree is read, this is also how services are found. */
  *#widen(service: ServiceEntry, touched: Touched): Generator<void, void, void> {
    touched.isWhole = false
    const { name } = service
    const directory = this.#directoryOf(name)
    const floor = this.#past?.floor
    if (floor !== undefined) {
      for (const below of servicesBelow(name, directory)) {
        this.#touch(below, undefined, floor)
        yield
      }
    }
    for (const ids of name === '' ? [] : [service.ids(), idsIn(directory)]) {
      for (const id of ids) {
        touched.ids.add(id)
        yield
      }
    }
  }

  #publish(service: ServiceEntry, touched: Touched, hasChanged: boolean): void {
    const { name } = service
    const index = Math.max(touched.index, this.#past?.byName.get(name) ?? 0)
    const directory = this.#directoryOf(name)
    const isThere = directory !== undefined
    service.directory = directory
    const isNew = !this.#services.has(name)
    if (hasChanged || touched.isRepeated || this.#past !== undefined) service.index = Math.max(service.index, index)
    else if (isThere !== isNew) return
    if (isThere) this.#services.set(name, service)
    else {
      this.#services.delete(name)
      this.#missingIndex = Math.max(this.#missingIndex, service.index)
    }
    // Whether one that has others below it is a service depends on its instances.
    if (isNew || !isThere || !servicesBelow('', directory).next().done) this.reshapes += 1
    this.#index = Math.max(this.#index, service.index)
    this.#changed?.add(name)
  }

  #tell(): void {
    const changed = this.#changed
    if (changed?.size === 0) return
    this.#changed = new Set()
    this.#version += 1
    for (const listener of this.#listeners) listener(changed)
  }

  #directoryOf(name: string): Node | undefined {
    const node = this.#store.tree.find(name === '' ? SERVICES : `${SERVICES}/${name}`)
    return node?.dir === true ? node : undefined
  }
}
