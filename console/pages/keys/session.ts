/**
 * The state of the Keys page: the expanded part of the tree and the selected key, kept up to date by one watch.
 *
 * The session orders listings and events so that no change is lost. It also chooses the top of the tree for users who may not read
 * everything. Hidden keys are those whose name begins with `_`. The tree's data structure is in tree-model.ts.
 */
import { batch, type Signal, signal } from '@preact/signals'
import { type ClusterTarget, HttpApiError } from '../../api/http.ts'
import { followKeys, getKey, type KeyEvent, type KeyNode } from '../../api/keys.ts'
import { codeOf, describeError, isPermissionDenied, V2ErrorCode } from '../../api/messages.ts'
import { baseNameOf, isBelow, isHidden, pathOf, segmentsOf } from './paths.ts'
import { readExport } from './subtree.ts'
import { isRemoval, TreeModel, type TreeRow } from './tree-model.ts'

/** The key or directory that the URL selects, and its loading state. */
export type SelectedKey =
  | { readonly kind: 'loading' | 'missing'; readonly path: string }
  /** `fetchedMs` is the `performance.now` time from which the node's `ttl` counts. */
  | { readonly kind: 'found'; readonly path: string; readonly node: KeyNode; readonly fetchedMs: number }
  | { readonly kind: 'refused' | 'failed'; readonly path: string; readonly message: string }

/** An unsaved value that the user is editing. It is kept while the user views other keys. */
export interface ValueDraft {
  readonly text: string
  /** The `modifiedIndex` of the value that the draft replaces, or undefined if the key did not exist. */
  readonly baseIndex: number | undefined
}

/** The open dialog, and the node as it was when the dialog was opened. */
export interface DialogRequest {
  readonly kind: 'create' | 'move' | 'remove' | 'import'
  readonly node: KeyNode
}

/**
 * The maximum number of events buffered while a listing is in flight. The oldest are dropped first, since a listing that takes this long
 * already includes them.
 */
const BUFFERED_EVENTS_MAX = 100_000

/** Drafts by cluster. They outlive this page, so that the user's text is not lost on navigation to another page. */
const DRAFTS = new Map<string, Signal<ReadonlyMap<string, ValueDraft>>>()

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
  /** By path. */
  readonly drafts: Signal<ReadonlyMap<string, ValueDraft>>
  readonly #shutdown = new AbortController()
  /** Aborts the watch of the tree, so that it can be restarted at another directory. */
  #treeWatch = new AbortController()
  /** Aborts the separate watch of a selected hidden key, which the tree's watch does not cover. */
  #hiddenKeyWatch = new AbortController()
  readonly #listeners = new Set<(event: KeyEvent) => void>()
  /** The index of the last event applied to the selected key. Read results older than this are ignored. */
  #selectedEventIndex = 0
  #tree = new TreeModel('/')
  /** The listing of the selected directory. It is kept even when that directory is collapsed in the tree. */
  #selectedListing = new TreeModel('/')
  #treeLoaded: Promise<void> | undefined
  #bufferedEvents: KeyEvent[] = []
  #isUpdateScheduled = false

  constructor(cluster: ClusterTarget) {
    this.cluster = cluster
    this.drafts = DRAFTS.get(cluster.base) ?? signal(new Map())
    DRAFTS.set(cluster.base, this.drafts)
  }

  close(): void {
    for (const item of [this.#shutdown, this.#treeWatch, this.#hiddenKeyWatch]) item.abort()
  }

  /** Calls `onEvent` for each event that the session receives. @returns A function that unsubscribes. */
  subscribe(onEvent: (event: KeyEvent) => void): () => void {
    this.#listeners.add(onEvent)
    return () => this.#listeners.delete(onEvent)
  }

  /** @param draft Undefined removes the draft, after it was saved or discarded. */
  setDraft(path: string, draft: ValueDraft | undefined): void {
    const drafts = new Map(this.drafts.value)
    if (draft === undefined) drafts.delete(path)
    else drafts.set(path, draft)
    this.drafts.value = drafts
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
    this.#selectedEventIndex = 0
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
    let next: SelectedKey
    let index = Number.POSITIVE_INFINITY
    try {
      const result = await this.#list(path)
      index = result.index
      next = { kind: 'found', path, node: result.node, fetchedMs: performance.now() }
    } catch (error) {
      next = selectionFromError(path, error)
      if (next.kind === 'missing' && error instanceof HttpApiError) index = error.index
    }
    const isCurrent = this.selected.value.path === path && !this.#shutdown.signal.aborted
    if (isCurrent && index >= this.#selectedEventIndex) this.selected.value = next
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
      for (const directory of new Set([...this.#tree.expandedPaths, ...this.#selectedListing.expandedPaths]))
        await this.#list(directory)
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
        const index = await this.#listTop(top)
        this.#follow(top, index)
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

  async #listTop(top: string): Promise<number> {
    const { node, index } = await readKey(this.cluster, top, this.#shutdown.signal)
    // A user who may read only a single key gets no tree.
    if (node.dir !== true) throw new HttpApiError(401, `${top} is no directory.`)
    this.#tree.setListing(top, node.nodes ?? [], index)
    this.#scheduleRowsUpdate()
    return index
  }

  #follow(top: string, index: number): void {
    followKeys(this.cluster, top === '/' ? top : `${top}/`, {
      fromIndex: index + 1,
      signal: this.#treeWatch.signal,
      onEvent: (event) => this.#handleEvent(event),
      onGap: () => {
        for (const directory of this.#tree.expandedPaths)
          this.#list(directory).catch(() => this.#tree.collapse(directory))
        this.reload().catch(() => {})
      },
      onConnection: (isConnected) => {
        this.isConnected.value = isConnected
      },
    }).catch(() => {
      this.errorMessage.value =
        'This page may be out of date: your user may not watch these keys. Reload it to see changes.'
    })
  }

  /** A watch on a parent directory omits hidden keys, so a selected hidden key needs its own watch. */
  #followHiddenKey(path: string): void {
    this.#hiddenKeyWatch.abort()
    this.#hiddenKeyWatch = new AbortController()
    const { signal } = this.#hiddenKeyWatch
    if (!isHidden(path) || this.#shutdown.signal.aborted) return
    followKeys(this.cluster, path, { signal, onEvent: (event) => this.#handleEvent(event) }).catch(() => {})
  }

  #handleEvent(event: KeyEvent): void {
    if (this.loadingPaths.value.size > 0) {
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
    const isSelectedKey = key === path
    if (isRemoval(event)) {
      if (!isSelectedKey && !isBelow(key, path)) return
      this.#selectedEventIndex = modifiedIndex
      this.selected.value = { kind: 'missing', path }
    } else if (isSelectedKey && event.node.dir === true) this.reload(path).catch(console.error)
    else if (isSelectedKey) {
      const before = this.selected.value
      if (before.kind === 'found' && before.node.modifiedIndex >= modifiedIndex) return
      this.#selectedEventIndex = modifiedIndex
      this.selected.value = { kind: 'found', path, node: event.node, fetchedMs: performance.now() }
    } else if (kind === 'missing' && isBelow(path, key)) this.reload(path).catch(console.error)
  }

  /** Reads a key. If it is a directory, it is also expanded in the tree. */
  async #list(path: string): Promise<{ readonly node: KeyNode; readonly index: number }> {
    this.loadingPaths.value = new Set([...this.loadingPaths.value, path])
    try {
      const { node, index } = await readKey(this.cluster, path, this.#shutdown.signal)
      if (node.dir !== true) return { node, index }
      const { nodes = [], ...directory } = node
      const hidden = this.showsHidden.value ? await this.#listHiddenKeys(path) : []
      if (!this.#isOutsideTree(path)) {
        this.#tree.setListing(path, [...nodes, ...hidden], index)
        for (const event of this.#bufferedEvents) this.#tree.apply(event)
      }
      if (path === this.selected.value.path) {
        this.#selectedListing = new TreeModel(path)
        this.#selectedListing.setListing(path, [...nodes, ...hidden], index)
        for (const event of this.#bufferedEvents) this.#selectedListing.apply(event)
      }
      return { node: directory, index }
    } finally {
      const stillLoading = new Set(this.loadingPaths.value)
      stillLoading.delete(path)
      batch(() => {
        this.loadingPaths.value = stillLoading
        this.#scheduleRowsUpdate()
      })
      if (stillLoading.size === 0) this.#bufferedEvents = []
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
async function readKey(
  cluster: ClusterTarget,
  path: string,
  signal: AbortSignal,
): Promise<{ readonly node: KeyNode; readonly index: number }> {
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
