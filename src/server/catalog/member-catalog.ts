/**
 * The member's catalog of registered services, shared by Consul's API, DNS and metrics.
 *
 * The catalog is built on the first query, follows the store, and is dropped when idle. Each reader checks permissions itself.
 *
 * Applying a log entry only marks instances as dirty. Their keys are read in a later event loop iteration, in time slices.
 */
import { META_NAME } from '../../catalog/layouts/services.ts'
import type { CatalogListener, CatalogPort } from '../../http/consul/ports.ts'
import type { Event } from '../../store/events/event.ts'
import type { StoreObserver } from '../../store/ports.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Node } from '../../store/tree/node.ts'
import { type CatalogMemoryBudget, ServiceEntry } from './service-entry.ts'
import {
  heartbeatTargetOf,
  idsIn,
  type LastChanges,
  lastChangesIn,
  SERVICES_DIRECTORY,
  servicesBelow,
  targetOf,
} from './service-keys.ts'

/** The longest the catalog blocks the event loop at a time. */
const TIME_SLICE_MS = 2
/** The catalog is dropped after one to two such periods without queries or listeners. */
const IDLE_MS = 10 * 60_000

/** Values up to this length are not worth deduplicating. */
const DEDUPLICATE_ABOVE_CHARS = 32

/** The parts of one service that must be read again. Bounded by the keys that the store has, or had a moment ago. */
interface DirtyService {
  readonly ids: Set<string>
  /** The whole service must be read again. */
  needsFullRead: boolean
  /** The index of the last event. */
  index: number
  /**
   * There was more than one event. Even if they cancel out, a client may have seen the state between them on another member, and must not
   * be left waiting with that state.
   */
  hasMultipleEvents: boolean
}

export class MemberCatalog implements CatalogPort {
  readonly directory = SERVICES_DIRECTORY
  /** Incremented whenever a service may have been added or removed. */
  structureVersion = 0
  readonly #store: StateMachine
  readonly #initialBudget: Readonly<CatalogMemoryBudget>
  #budget: CatalogMemoryBudget
  readonly #services = new Map<string, ServiceEntry>()
  readonly #dirty = new Map<string, DirtyService>()
  /**
   * Generators that mark many services dirty, one step at a time. Each belongs to an entry of `#dirty`, and finishes before that entry is
   * published.
   */
  readonly #bulkMarkers: Generator<void, void, void>[] = []
  readonly #listeners = new Set<CatalogListener>()
  /** The services changed since the listeners were last notified. Undefined if anything may have changed. */
  #changed: Set<string> | undefined = new Set()
  /** Set while the whole tree is being read. */
  #lastChanges: LastChanges | undefined
  #refresh: PromiseWithResolvers<void> | undefined
  #index = 0
  /** The index reported for services that do not exist. */
  #missingServiceIndex = 0
  #version = 0
  #idleTimer: NodeJS.Timeout | undefined
  #wasQueried = false

  readonly #observer: StoreObserver = {
    onEvent: (event, removed) => this.#onEvent(event, removed),
    onAuthChanged: () => {
      this.#changed = undefined
      this.#scheduleRefresh()
    },
    onSnapshotInstalled: () => this.#readAll(),
  }

  constructor(store: StateMachine, budget: Readonly<CatalogMemoryBudget>) {
    this.#store = store
    this.#initialBudget = budget
    this.#budget = { ...budget }
  }

  get index(): number {
    return this.#index
  }

  get version(): number {
    return this.#version
  }

  sync(): Promise<void> {
    this.#wasQueried = true
    if (this.#idleTimer === undefined) {
      this.#idleTimer = setInterval(() => this.#dropIfIdle(), IDLE_MS).unref()
      this.#store.observers.add(this.#observer)
      this.#readAll()
    }
    return this.#refresh?.promise ?? Promise.resolve()
  }

  onTruncated(view: 'tags' | 'consul'): void {
    this.#initialBudget.onTruncated(view)
  }

  indexOf(name: string): number {
    return this.#services.get(name)?.index ?? this.#missingServiceIndex
  }

  service(name: string): ServiceEntry | undefined {
    return this.#services.get(name)
  }

  /** A service name with a slash is a nested directory. A purely intermediate directory is not a service. */
  *services(): Generator<ServiceEntry, void, void> {
    for (const service of this.#services.values()) {
      const directory = service.size > 0 ? undefined : service.directory
      const isIntermediate = !servicesBelow('', directory).next().done && directory?.children?.has(META_NAME) !== true
      if (!isIntermediate) yield service
    }
  }

  listen(listener: CatalogListener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Frees all memory. The next query rebuilds the catalog. */
  drop(): void {
    clearInterval(this.#idleTimer)
    this.#idleTimer = undefined
    this.#store.observers.delete(this.#observer)
    this.#services.clear()
    this.#dirty.clear()
    this.#bulkMarkers.length = 0
    this.#budget = { ...this.#initialBudget }
  }

  #dropIfIdle(): void {
    if (!this.#wasQueried && this.#listeners.size === 0 && this.#refresh === undefined) this.drop()
    this.#wasQueried = false
  }

  #readAll(): void {
    const lastChanges = lastChangesIn(this.#store.history)
    this.#lastChanges = lastChanges
    this.#changed = undefined
    this.#missingServiceIndex = Math.max(this.#missingServiceIndex, lastChanges.historyStartIndex)
    this.#index = Math.max(this.#index, lastChanges.historyStartIndex)
    this.#markDirty('', undefined, lastChanges.historyStartIndex)
    this.#bulkMarkers.push(this.#markAllDirty(lastChanges.historyStartIndex))
  }

  *#markAllDirty(index: number): Generator<void, void, void> {
    for (const name of this.#services.keys()) yield this.#markDirty(name, undefined, index)
  }

  #onEvent(event: Event, removed: Node | undefined): void {
    const target = targetOf(event)
    if (target === undefined) return this.#deduplicateValue(event)
    this.#markDirty(target.name, target.id, event.index)
    if (removed?.children?.directories !== undefined) this.#bulkMarkers.push(this.#markDirtyBelow(removed, event.index))
  }

  *#markDirtyBelow(removed: Node, index: number): Generator<void, void, void> {
    const removedDirectories = [removed]
    // The list grows during iteration.
    for (const directory of removedDirectories) {
      for (const child of servicesBelow('', directory)) {
        const below = directory.children?.get(child) as Node
        this.#markDirty(below.key.slice(SERVICES_DIRECTORY.length + 1), undefined, index)
        removedDirectories.push(below)
        yield
      }
    }
  }

  /**
   * A heartbeat rewrites a key, and so replaces a string in the tree with an equal one. Switch to the new string, so that the old copy can
   * be freed.
   */
  #deduplicateValue(event: Event): void {
    const heartbeat = (event.node.value?.length ?? 0) > DEDUPLICATE_ABOVE_CHARS ? heartbeatTargetOf(event) : undefined
    if (heartbeat?.id !== undefined)
      this.#services.get(heartbeat.name)?.deduplicateString(heartbeat.id, event.node.value as string)
  }

  #markDirty(name: string, id: string | undefined, index: number): void {
    let dirty = this.#dirty.get(name)
    if (dirty === undefined) {
      dirty = { ids: new Set(), needsFullRead: false, index, hasMultipleEvents: false }
      this.#dirty.set(name, dirty)
    } else dirty.hasMultipleEvents = true
    dirty.index = Math.max(dirty.index, index)
    if (id === undefined) dirty.needsFullRead = true
    else dirty.ids.add(id)
    this.#scheduleRefresh()
  }

  #scheduleRefresh(): void {
    if (this.#refresh !== undefined) return
    const refresh = Promise.withResolvers<void>()
    this.#refresh = refresh
    const steps = this.#refreshSteps()
    const slice = (): void => {
      const endMs = performance.now() + TIME_SLICE_MS
      while (!steps.next().done) {
        if (performance.now() >= endMs) return void setImmediate(slice)
      }
      this.#refresh = undefined
      this.#notifyListeners()
      refresh.resolve()
    }
    setImmediate(slice)
  }

  *#refreshSteps(): Generator<void, void, void> {
    // The map grows during iteration.
    for (const [name, dirty] of this.#dirty) {
      const service = this.#services.get(name) ?? new ServiceEntry(name, this.#missingServiceIndex, this.#budget)
      let hasChanged = false
      while (dirty.needsFullRead || dirty.ids.size > 0 || this.#bulkMarkers.length > 0) {
        for (const bulkMarker of this.#bulkMarkers.splice(0)) yield* bulkMarker
        if (dirty.needsFullRead) yield* this.#expandToIds(service, dirty)
        for (const id of dirty.ids) {
          dirty.ids.delete(id)
          if (service.update(id, this.#directoryOf(name))) hasChanged = true
          yield
        }
      }
      if (this.#dirty.delete(name) && name !== '') this.#publish(service, dirty, hasChanged)
      yield
    }
    this.#lastChanges = undefined
  }

  /** Expands `needsFullRead` into instance ids. While the whole tree is being read, this also discovers nested services. */
  *#expandToIds(service: ServiceEntry, dirty: DirtyService): Generator<void, void, void> {
    dirty.needsFullRead = false
    const { name } = service
    const directory = this.#directoryOf(name)
    const historyStartIndex = this.#lastChanges?.historyStartIndex
    if (historyStartIndex !== undefined) {
      for (const below of servicesBelow(name, directory)) {
        this.#markDirty(below, undefined, historyStartIndex)
        yield
      }
    }
    for (const ids of name === '' ? [] : [service.ids(), idsIn(directory)]) {
      for (const id of ids) {
        dirty.ids.add(id)
        yield
      }
    }
  }

  #publish(service: ServiceEntry, dirty: DirtyService, hasChanged: boolean): void {
    const { name } = service
    const index = Math.max(dirty.index, this.#lastChanges?.byName.get(name) ?? 0)
    const directory = this.#directoryOf(name)
    const exists = directory !== undefined
    service.directory = directory
    const isNew = !this.#services.has(name)
    if (hasChanged || dirty.hasMultipleEvents || this.#lastChanges !== undefined)
      service.index = Math.max(service.index, index)
    else if (exists !== isNew) return
    if (exists) this.#services.set(name, service)
    else {
      this.#services.delete(name)
      this.#missingServiceIndex = Math.max(this.#missingServiceIndex, service.index)
    }
    // Whether a directory with nested services is itself a service depends on its instances.
    if (isNew || !exists || !servicesBelow('', directory).next().done) this.structureVersion += 1
    this.#index = Math.max(this.#index, service.index)
    this.#changed?.add(name)
  }

  #notifyListeners(): void {
    const changed = this.#changed
    if (changed?.size === 0) return
    this.#changed = new Set()
    this.#version += 1
    for (const listener of this.#listeners) listener(changed)
  }

  #directoryOf(name: string): Node | undefined {
    const node = this.#store.tree.find(name === '' ? SERVICES_DIRECTORY : `${SERVICES_DIRECTORY}/${name}`)
    return node?.dir === true ? node : undefined
  }
}
