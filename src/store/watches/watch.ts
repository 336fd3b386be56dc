/**
 * Registers watchers, and delivers live events to them. `watch-catchup.ts` delivers past events.
 *
 * Watchers are stored in a trie of path segments, so the cost of an event depends only on its depth and its matches. The removal of a
 * directory finds the watchers below it by walking the trie and the removed subtree together.
 */
import type { Event } from '../events/event.ts'
import { type StoreOptions, WATCHERS_MAX_DEFAULT } from '../options.ts'
import { gapEndBefore } from '../tree/index-gaps.ts'
import type { Node } from '../tree/node.ts'
import { ROOT } from '../tree/path.ts'
import { type CatchUpHub, matchesRequest, WatchCatchUp } from './watch-catchup.ts'
import type { LiveWatcher, WatchEnd, Watcher, WatchRequest, WatchSource, WatchTrieNode } from './watcher.ts'

export type WatchResult =
  /** Registered. `index` is the store index at that moment. */
  | { readonly kind: 'registered'; readonly watcher: Watcher; readonly index: number }
  /** The watch is not a stream, and its event has already happened and is in memory. Nothing was registered. */
  | { readonly kind: 'found'; readonly event: Event; readonly index: number }
  /** Error 401: some events from `requested` on are no longer in the history. The oldest usable index is `oldest`. */
  | {
      readonly kind: 'cleared'
      readonly oldest: number
      readonly requested: number
      readonly storeIndex: number
    }
  /** The limit on watchers is reached. */
  | { readonly kind: 'full' }

/** All watchers of one store. */
export class WatchHub {
  readonly #source: WatchSource
  readonly #watchersMax: number
  readonly #catchUp: WatchCatchUp
  readonly #root = makeTrieNode(undefined, '')
  readonly #all = new Set<LiveWatcher>()

  constructor(source: WatchSource, options: StoreOptions) {
    this.#source = source
    this.#watchersMax = options.watchersMax ?? WATCHERS_MAX_DEFAULT
    const hub: CatchUpHub = {
      join: (watcher) => {
        this.#attach(watcher)
        watcher.request.onCaughtUp?.()
      },
      deliver: (watcher, event) => this.#deliver(watcher, event),
      end: (watcher, reason) => this.#end(watcher, reason),
    }
    this.#catchUp = new WatchCatchUp(source, options.historyReader, hub, options.nextPass)
  }

  /** How many watchers there are. */
  get count(): number {
    return this.#all.size
  }

  /** How many watchers are still catching up. It scans all watchers, so use it only for diagnostics. */
  get catchingUpCount(): number {
    let count = 0
    for (const { trieNodes } of this.#all) if (trieNodes === undefined) count += 1
    return count
  }

  /** Checks the history and registers the watcher, in one synchronous step. */
  watch(request: WatchRequest): WatchResult {
    const { storeIndex, history } = this.#source
    const since = Number(request.since)
    const startsInPast = since > 0 && since <= storeIndex
    if (startsInPast && since <= this.#catchUp.clearedTo()) {
      return { kind: 'cleared', oldest: this.#catchUp.clearedTo() + 1, requested: since, storeIndex }
    }
    const gapEnd = startsInPast ? gapEndBefore(this.#source.tree, since) : undefined
    if (gapEnd !== undefined) return { kind: 'cleared', oldest: gapEnd + 1, requested: since, storeIndex }
    if (startsInPast && !request.stream && since >= history.memoryFrom) {
      const event = this.#find(request, since)
      if (event !== undefined) return { kind: 'found', event, index: storeIndex }
    }
    if (this.#all.size >= this.#watchersMax) return { kind: 'full' }
    const watcher = this.#makeWatcher(request, startsInPast ? since : Math.max(since, storeIndex + 1))
    this.#all.add(watcher)
    const missed = startsInPast && (request.stream || since < history.memoryFrom)
    if (missed && !this.#isUntouched(request, since)) this.#catchUp.start(watcher)
    else {
      watcher.nextIndex = Math.max(watcher.nextIndex, storeIndex + 1)
      this.#attach(watcher)
    }
    return { kind: 'registered', watcher, index: storeIndex }
  }

  /**
   * Delivers an event to every live watcher that it concerns. Called while it is being applied.
   *
   * @param removed The directory that the event removed, with its contents.
   */
  notify(event: Event, removed: Node | undefined): void {
    if (this.#root.children === undefined && this.#root.recursive === undefined) return
    const key = event.node.key
    const lastHidden = key.lastIndexOf('/_')
    let trieNode: WatchTrieNode = this.#root
    let length = 0
    for (;;) {
      if (trieNode.recursive !== undefined && lastHidden < length) this.#deliverAll(trieNode.recursive, event)
      else if (trieNode.withHiddenNames !== undefined) this.#deliverHidden(trieNode.withHiddenNames, event)
      const slash = key.indexOf('/', length + 1)
      const end = slash === -1 ? key.length : slash
      const next = trieNode.children?.get(key.slice(length + 1, end))
      if (next === undefined) return
      trieNode = next
      length = end
      if (slash === -1) break
    }
    this.#deliverAtNode(trieNode, event)
    if (removed !== undefined) this.#deliverBelow(trieNode, removed, event)
  }

  /** Makes all live watchers catch up from `fromIndex`, after a snapshot advanced the state without notifying them. */
  catchUpFrom(fromIndex: number): void {
    for (const watcher of this.#all) {
      if (watcher.trieNodes === undefined || watcher.nextIndex > this.#source.storeIndex) continue
      watcher.nextIndex = Math.max(watcher.nextIndex, fromIndex)
      this.#detach(watcher)
      this.#catchUp.start(watcher)
    }
  }

  /**
   * Called when the store index has jumped from `fromIndex`, and the history was cleared. A live watcher that waits for a skipped index got
   * it from another cluster, and ends with 'cleared'. Watchers that are catching up detect this themselves.
   */
  onIndexSkipped(fromIndex: number): void {
    const { storeIndex } = this.#source
    for (const watcher of this.#all) {
      const { trieNodes, nextIndex } = watcher
      if (trieNodes !== undefined && nextIndex > fromIndex + 1 && nextIndex <= storeIndex) this.#end(watcher, 'cleared')
    }
  }

  /** Ends all watchers with 'closed'. */
  closeAll(): void {
    for (const watcher of [...this.#all]) this.#end(watcher, 'closed')
  }

  /**
   * Whether the tree proves that no matching event happened from `since` on. A file carries the index of its last change, and one that was
   * removed and recreated has a later index. Without this check, every watch on a key that seldom changes would search the whole history.
   */
  #isUntouched(request: WatchRequest, since: number): boolean {
    if (request.recursive || request.morePaths !== undefined) return false
    const node = this.#source.tree.find(request.path)
    return node !== undefined && !node.dir && node.modifiedIndex < since
  }

  #find(request: WatchRequest, since: number): Event | undefined {
    const { history } = this.#source
    for (let position = history.positionOf(since); ; position += 1) {
      const event = history.at(position)
      if (event === undefined || matchesRequest(request, event)) return event
    }
  }

  #makeWatcher(request: WatchRequest, nextIndex: number): LiveWatcher {
    const watcher: LiveWatcher = {
      request,
      nextIndex,
      trieNodes: undefined,
      ended: false,
      cancel: () => this.#remove(watcher),
      position: () => (watcher.trieNodes === undefined ? watcher.nextIndex - 1 : this.#source.storeIndex),
    }
    return watcher
  }

  #deliverAtNode(trieNode: WatchTrieNode, event: Event): void {
    if (trieNode.exact !== undefined) this.#deliverAll(trieNode.exact, event)
    if (trieNode.recursive !== undefined) this.#deliverAll(trieNode.recursive, event)
  }

  /** Walks the trie and the removed subtree together. It does not recurse, because clients control their depth. */
  #deliverBelow(trieNode: WatchTrieNode, removed: Node, event: Event): void {
    const pending = [{ point: trieNode, node: removed }]
    for (let level = pending.pop(); level !== undefined; level = pending.pop()) {
      const { children } = level.node
      if (level.point.children === undefined || children === undefined) continue
      const watched = level.point.children
      // Iterate over the shorter list. One transaction can create and remove a small directory thousands of times, with all watchers below
      // it.
      for (const name of watched.size <= children.size ? watched.keys() : children.keys()) {
        const below = watched.get(name)
        const node = children.get(name)
        if (below === undefined || node === undefined) continue
        this.#deliverAtNode(below, event)
        if (node.children !== undefined) pending.push({ point: below, node })
      }
    }
  }

  #deliverHidden(watchers: Set<LiveWatcher>, event: Event): void {
    const matching = [...watchers].filter(({ request }) => matchesRequest(request, event))
    this.#deliverAll(matching, event)
  }

  #deliverAll(watchers: Iterable<LiveWatcher>, event: Event): void {
    for (const watcher of watchers) {
      if (this.#deliver(watcher, event)) continue
      this.#detach(watcher)
      this.#catchUp.start(watcher)
    }
  }

  /** Returns false if the sink did not accept the event, so that it has to be delivered again. */
  #deliver(watcher: LiveWatcher, event: Event): boolean {
    if (watcher.ended || event.index < watcher.nextIndex) return true
    watcher.nextIndex = event.index + 1
    const { request } = watcher
    if (!request.stream) this.#remove(watcher)
    if (request.deliver(event) || watcher.ended) return true
    watcher.nextIndex = event.index
    return false
  }

  #end(watcher: LiveWatcher, reason: WatchEnd): void {
    if (watcher.ended) return
    this.#remove(watcher)
    watcher.request.onClosed(reason)
  }

  #remove(watcher: LiveWatcher): void {
    if (watcher.ended) return
    watcher.ended = true
    this.#all.delete(watcher)
    this.#detach(watcher)
  }

  #attach(watcher: LiveWatcher): void {
    const { path, morePaths = [] } = watcher.request
    watcher.trieNodes = [path, ...morePaths].map((each) => this.#attachAt(each, watcher))
  }

  #attachAt(path: string, watcher: LiveWatcher): WatchTrieNode {
    let trieNode = this.#root
    if (path !== ROOT) {
      for (const name of path.slice(1).split('/')) {
        trieNode.children ??= new Map()
        let next = trieNode.children.get(name)
        if (next === undefined) {
          next = makeTrieNode(trieNode, name)
          trieNode.children.set(name, next)
        }
        trieNode = next
      }
    }
    if (watcher.request.recursive) {
      trieNode.recursive ??= new Set()
      trieNode.recursive.add(watcher)
      if (watcher.request.hiddenNames !== undefined) {
        trieNode.withHiddenNames ??= new Set()
        trieNode.withHiddenNames.add(watcher)
      }
    } else {
      trieNode.exact ??= new Set()
      trieNode.exact.add(watcher)
    }
    return trieNode
  }

  #detach(watcher: LiveWatcher): void {
    for (const trieNode of watcher.trieNodes ?? []) this.#detachAt(trieNode, watcher)
    watcher.trieNodes = undefined
  }

  #detachAt(leaf: WatchTrieNode, watcher: LiveWatcher): void {
    let trieNode = leaf
    const set = watcher.request.recursive ? trieNode.recursive : trieNode.exact
    set?.delete(watcher)
    trieNode.withHiddenNames?.delete(watcher)
    if (trieNode.withHiddenNames?.size === 0) trieNode.withHiddenNames = undefined
    if (set?.size === 0) {
      if (watcher.request.recursive) trieNode.recursive = undefined
      else trieNode.exact = undefined
    }
    while (trieNode.parent !== undefined && isUnused(trieNode)) {
      const parent: WatchTrieNode = trieNode.parent
      parent.children?.delete(trieNode.name)
      if (parent.children?.size === 0) parent.children = undefined
      trieNode = parent
    }
  }
}

function makeTrieNode(parent: WatchTrieNode | undefined, name: string): WatchTrieNode {
  return { parent, name, children: undefined, exact: undefined, recursive: undefined, withHiddenNames: undefined }
}

function isUnused(trieNode: WatchTrieNode): boolean {
  return trieNode.children === undefined && trieNode.exact === undefined && trieNode.recursive === undefined
}
