/**
 * The state of the Keys page: the expanded part of the tree and the selected key, kept up to date by one watch.
 *
 * The session orders listings and events so that no change is lost. It also chooses the top of the tree for users who may not read
 * everything. Hidden keys are those whose name begins with `_`. The tree's data structure is in tree-model.ts.
 */

import { signal } from '@preact/signals'
import { isRemoval } from '../../../src/client/keys/newest-change.ts'
import type { Position } from '../../../src/client/watch/history.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { type ClusterTarget, HttpApiError } from '../../api/http.ts'
import { followKeys, getKey, type KeyEvent, type KeyNode, type KeyRead } from '../../api/keys.ts'
import { codeOf, describeError, isPermissionDenied, V2ErrorCode } from '../../api/messages.ts'
import { pollWhileVisible } from '../../api/polling.ts'
import { baseNameOf, isBelow, isHidden, pathOf, segmentsOf } from './paths.ts'
import { readExport } from './subtree.ts'
import { TreeModel, type TreeRow } from './tree-model.ts'

/** The key or directory that the URL selects, and its loading state. */
export type SelectedKey =
  | { readonly kind: 'loading' | 'missing'; readonly path: string }
  /** `fetchedMs` is the `performance.now` time from which the node's `ttl` counts. */
  | { readonly kind: 'found'; readonly path: string; readonly node: KeyNode; readonly fetchedMs: number }
  | { readonly kind: 'refused' | 'failed'; readonly path: string; readonly message: string }

/** The open dialog, and the node as it was when the dialog was opened. */
export interface DialogRequest {
  readonly kind: 'create' | 'move' | 'remove' | 'import'
  readonly node: KeyNode
}

export interface KeyDialogProps {
  readonly session: KeysSession
  readonly node: KeyNode
  /** The node, if it is a directory, and otherwise its parent. */
  readonly directory: string
  readonly onClose: () => void
}

/**
 * The maximum number of events buffered while a listing is in flight. The oldest are dropped first, since a listing that takes this long
 * already includes them.
 */
const BUFFERED_EVENTS_MAX = 100_000
/** The pause before reads that failed after a gap are tried again. */
const RETRY_MS = 1000
/** No watch reports the hidden keys of a directory, so they are polled. That reads all keys below it, hence the longer pause if it is slow. */
const hiddenPauseMs = (tookMs: number): number => Math.max(1500, 5 * tookMs)

export class KeysSession {
  readonly cluster: ClusterTarget
  readonly rows = signal<readonly TreeRow[]>([])
  readonly selected = signal<SelectedKey>({ kind: 'loading', path: '/' })
  /** Directories that are being listed. */
  readonly loadingPaths = signal<ReadonlySet<string>>(new Set())
  /** An error message about the tree as a whole, or an empty string. */
  readonly errorMessage = signal('')
  /** Whether the user may not list any directory on the path to the selected key. */
  readonly isAccessDenied = signal(false)
  readonly isConnected = signal(true)
  readonly showsHidden = signal(false)
  /** The tab that is shown for the selected key. */
  readonly activeTab = signal<'value' | 'changes'>('value')
  readonly dialog = signal<DialogRequest | undefined>(undefined)
  /** Counts the times that the watch has missed events. Whatever was read before must then be read again. */
  readonly gapCount = signal(0)
  readonly #shutdown = new AbortController()
  /** Aborts the watch of the tree, so that it can be restarted at another directory. */
  #treeWatch = new AbortController()
  /** Aborts the separate watch of a selected hidden key, which the tree's watch does not cover. */
  #hiddenKeyWatch = new AbortController()
  readonly #listeners = new Set<(event: KeyEvent) => void>()
  /** The store index at which `selected` was true. Older events and read results are ignored. */
  #selectedIndex = 0
  /** Changes at each gap. An answer from before it may come from another store, whose indexes mean nothing here. */
  #epoch = 0
  #tree = new TreeModel('/')
  /** The listing of the selected directory. It is kept even when that directory is collapsed in the tree. */
  #selectedListing = new TreeModel('/')
  #treeLoaded: Promise<void> | undefined
  #bufferedEvents: KeyEvent[] = []
  #listingsInFlight = 0
  #isUpdateScheduled = false

  constructor(cluster: ClusterTarget) {
    this.cluster = cluster
    void pollWhileVisible(this.#shutdown.signal, () => this.#pollHiddenKeys(), hiddenPauseMs)
  }

  close(): void {
    for (const item of [this.#shutdown, this.#treeWatch, this.#hiddenKeyWatch]) item.abort()
  }

  /** Calls `onEvent` for each event that the session receives. @returns A function that unsubscribes. */
  subscribe(onEvent: (event: KeyEvent) => void): () => void {
    this.#listeners.add(onEvent)
    return () => this.#listeners.delete(onEvent)
  }

  isExpanded(path: string): boolean {
    return this.#tree.isExpanded(path)
  }

  childCountOf(path: string): number | undefined {
    return this.#tree.childrenOf(path)?.length
  }

  /** The children of the selected directory. They change whenever `rows` does. */
  get children(): readonly TreeRow[] | undefined {
    return this.#selectedListing.childrenOf(this.selected.value.path)
  }

  siblingIndexOf(entry: TreeRow): number {
    return this.#tree.siblingIndexOf(entry)
  }

  /** Selects a key or a directory, and expands its ancestors. */
  async select(path: string): Promise<void> {
    if (this.selected.value.path !== path) this.activeTab.value = 'value'
    this.selected.value = { kind: 'loading', path }
    this.#selectedIndex = 0
    this.#selectedListing = new TreeModel(path)
    if (this.#isOutsideTree(path)) this.#treeLoaded = undefined
    this.#treeLoaded ??= this.#loadTree(path)
    await this.#treeLoaded
    if (this.selected.value.path !== path) return
    this.#followHiddenKey(path)
    const names = segmentsOf(path)
    const ancestors = names.map((_, at) => pathOf(names.slice(0, at))).filter((item) => !this.#isOutsideTree(item))
    for (const directory of ancestors) if (!this.isExpanded(directory)) await this.#list(directory).catch(() => {})
    await this.reload(path)
  }

  /** Reads the selected key again. The result is ignored if another key was selected meanwhile. */
  async reload(path = this.selected.value.path): Promise<void> {
    const epoch = this.#epoch
    let next: SelectedKey
    let index: number | undefined
    try {
      const result = await this.#list(path)
      index = result.index
      next = { kind: 'found', path, node: result.node, fetchedMs: performance.now() }
    } catch (error) {
      next = selectionFromError(path, error)
      if (next.kind === 'missing' && error instanceof HttpApiError) index = error.index
    }
    if (this.selected.value.path !== path || epoch !== this.#epoch || this.#shutdown.signal.aborted) return
    if (index === undefined || index >= this.#selectedIndex) this.#setSelected(next, index ?? 0)
  }

  /** Expands or collapses a directory in the tree without changing the selection. */
  async toggle(path: string): Promise<void> {
    if (this.isExpanded(path)) {
      this.#tree.collapse(path)
      this.#scheduleRowsUpdate()
      return
    }
    try {
      await this.#list(path)
      this.errorMessage.value = ''
    } catch (error) {
      this.errorMessage.value = `${path} could not be listed: ${describeError(error)}`
    }
  }

  async setShowsHidden(shows: boolean): Promise<void> {
    this.showsHidden.value = shows
    this.errorMessage.value = ''
    try {
      for (const directory of this.#listedPaths()) await this.#relist(directory)
    } catch (error) {
      this.showsHidden.value = false
      this.errorMessage.value = isPermissionDenied(error)
        ? 'Only root may list hidden keys. Log in as root.'
        : describeError(error)
    }
  }

  /** Finds the top of the tree, which is the root or else the first directory on the path to the selected key that the user may list. */
  async #loadTree(path: string): Promise<void> {
    this.#treeWatch.abort()
    this.#treeWatch = new AbortController()
    this.isAccessDenied.value = false
    const names = segmentsOf(path)
    for (let depth = 0; depth <= names.length; depth += 1) {
      const top = pathOf(names.slice(0, depth))
      this.#tree = new TreeModel(top)
      try {
        this.#follow(top, await this.#listTop(top))
        this.errorMessage.value = ''
        return
      } catch (error) {
        if (!isPermissionDenied(error)) {
          this.errorMessage.value = describeError(error)
          // Let the next selection try again.
          this.#treeLoaded = undefined
          return
        }
      }
    }
    this.#tree = new TreeModel('/')
    this.isAccessDenied.value = true
    this.#treeLoaded = undefined
  }

  async #listTop(top: string): Promise<Position> {
    const { node, ...readAt } = await readKey(this.cluster, top, this.#shutdown.signal)
    // A user who may read only a single key gets no tree.
    if (node.dir !== true) throw new HttpApiError(401, `${top} is no directory.`)
    this.#tree.setListing(top, node.nodes ?? [], readAt.index)
    this.#scheduleRowsUpdate()
    return readAt
  }

  #follow(top: string, readAt: Position): void {
    followKeys(this.cluster, top, {
      fromIndex: readAt.index + 1,
      readAt,
      signal: this.#treeWatch.signal,
      onEvent: (event) => this.#handleEvent(event),
      onGap: () => void this.#readEverythingAgain(),
      onConnection: (isConnected) => {
        this.isConnected.value = isConnected
      },
    }).catch(() => {
      this.errorMessage.value =
        'This page may be out of date: your user may not watch these keys. Reload it to see changes.'
    })
  }

  /** The store may be an empty or restored one, whose index is lower than those that were seen. */
  async #readEverythingAgain(): Promise<void> {
    this.#epoch += 1
    const epoch = this.#epoch
    this.#selectedIndex = 0
    this.#bufferedEvents = []
    for (const tree of [this.#tree, this.#selectedListing]) tree.forgetIndexes()
    this.#followHiddenKey(this.selected.value.path)
    while (epoch === this.#epoch && !this.#shutdown.signal.aborted) {
      const results = await Promise.allSettled([
        this.reload(),
        ...this.#listedPaths().map((path) => this.#relist(path)),
      ])
      if (this.selected.value.kind !== 'failed' && results.every(({ status }) => status === 'fulfilled')) break
      await pause(RETRY_MS, this.#shutdown.signal)
    }
    this.gapCount.value += 1
  }

  async #pollHiddenKeys(): Promise<void> {
    if (!this.showsHidden.value || this.children === undefined) return
    // The warning above the page reports a member that does not answer.
    await this.#relist(this.selected.value.path).catch(() => {})
  }

  /** A watch on a parent directory omits hidden keys, so a selected hidden key needs its own watch. */
  #followHiddenKey(path: string): void {
    this.#hiddenKeyWatch.abort()
    this.#hiddenKeyWatch = new AbortController()
    const { signal } = this.#hiddenKeyWatch
    if (!isHidden(path) || this.#shutdown.signal.aborted) return
    followKeys(this.cluster, path, {
      signal,
      onEvent: (event) => this.#handleEvent(event),
      // The watch starts at the current index, which may be later than that of the last read.
      onConnection: (isConnected) => void (isConnected && this.reload(path)),
    }).catch(() => {})
  }

  #handleEvent(event: KeyEvent): void {
    if (this.#listingsInFlight > 0) {
      this.#bufferedEvents.push(event)
      if (this.#bufferedEvents.length > BUFFERED_EVENTS_MAX) this.#bufferedEvents.shift()
    }
    this.#tree.apply(event)
    this.#selectedListing.apply(event)
    this.#scheduleRowsUpdate()
    this.#applyToSelected(event)
    for (const listener of this.#listeners) listener(event)
  }

  #applyToSelected(event: KeyEvent): void {
    const { path, kind } = this.selected.value
    const { key, modifiedIndex } = event.node
    if (modifiedIndex <= this.#selectedIndex) return
    if (isRemoval(event)) {
      if (key === path || isBelow(key, path)) this.#setSelected({ kind: 'missing', path }, modifiedIndex)
    } else if (key === path && event.node.dir !== true)
      this.#setSelected({ kind: 'found', path, node: event.node, fetchedMs: performance.now() }, modifiedIndex)
    else if (key === path || (kind === 'missing' && isBelow(path, key))) this.reload(path).catch(console.error)
  }

  #setSelected(selected: SelectedKey, index: number): void {
    this.#selectedIndex = index
    this.selected.value = selected
  }

  #listedPaths(): readonly string[] {
    return [...new Set([...this.#tree.expandedPaths, ...this.#selectedListing.expandedPaths])]
  }

  /** Lists a directory again without expanding it. If it is gone, so is its listing. */
  async #relist(path: string): Promise<void> {
    try {
      if ((await this.#list(path, false)).node.dir === true) return
    } catch (error) {
      if (selectionFromError(path, error).kind !== 'missing') throw error
    }
    this.#tree.collapse(path)
    // Events reach the tree only through the listing of its top.
    if (path === this.#tree.top) this.#tree.setListing(path, [], 0)
  }

  /** Reads a key. If it is a directory, its listings are replaced. */
  async #list(path: string, expands = true): Promise<{ readonly node: KeyNode; readonly index: number }> {
    const epoch = this.#epoch
    this.#listingsInFlight += 1
    if (expands) this.loadingPaths.value = new Set([...this.loadingPaths.value, path])
    try {
      const showsHidden = this.showsHidden.value
      const { node, index } = await readKey(this.cluster, path, this.#shutdown.signal)
      if (node.dir !== true) return { node, index }
      const { nodes = [], ...directory } = node
      const hidden = showsHidden ? await this.#listHiddenKeys(path) : []
      if (epoch !== this.#epoch || showsHidden !== this.showsHidden.value) return await this.#list(path, expands)
      const fill = (tree: TreeModel): void => {
        tree.setListing(path, [...nodes, ...hidden], index)
        for (const event of this.#bufferedEvents) tree.apply(event)
      }
      if (!this.#isOutsideTree(path) && (expands || this.isExpanded(path))) fill(this.#tree)
      if (path === this.selected.value.path) fill(this.#selectedListing)
      return { node: directory, index }
    } finally {
      this.#listingsInFlight -= 1
      if (this.#listingsInFlight === 0) this.#bufferedEvents = []
      if (expands) this.loadingPaths.value = new Set([...this.loadingPaths.value].filter((other) => other !== path))
      this.#scheduleRowsUpdate()
    }
  }

  async #listHiddenKeys(path: string): Promise<readonly KeyNode[]> {
    const { nodes = [] } = await readExport(this.cluster, path, { signal: this.#shutdown.signal })
    return nodes.filter(({ key }) => baseNameOf(key).startsWith('_'))
  }

  /** Whether a path is outside the subtree that the tree shows. */
  #isOutsideTree(path: string): boolean {
    const { top } = this.#tree
    return path !== top && !isBelow(top, path)
  }

  /** Updates `rows` at most once per frame, however many events arrive. */
  #scheduleRowsUpdate(): void {
    if (this.#isUpdateScheduled) return
    this.#isUpdateScheduled = true
    requestAnimationFrame(() => {
      this.#isUpdateScheduled = false
      this.rows.value = this.#tree.rows()
    })
  }
}

/**
 * Reads a key, and retries with a trailing slash if permission is denied. Some users may read `/a/` but not `/a`, because patterns are
 * matched against the path as requested.
 */
async function readKey(cluster: ClusterTarget, path: string, signal: AbortSignal): Promise<KeyRead> {
  try {
    return await getKey(cluster, path, {}, signal)
  } catch (error) {
    if (!isPermissionDenied(error) || path === '/') throw error
    return await getKey(cluster, `${path}/`, {}, signal)
  }
}

function selectionFromError(path: string, error: unknown): SelectedKey {
  if (codeOf(error) === V2ErrorCode.notFound || codeOf(error) === V2ErrorCode.notADirectory)
    return { kind: 'missing', path }
  return { kind: isPermissionDenied(error) ? 'refused' : 'failed', path, message: describeError(error) }
}
