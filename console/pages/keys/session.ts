/**
 * What the page knows of the store: the open part of the tree and the open key, followed by one watch.
 *
 * Owns: in which order listings and events are taken, so that none is lost; where the tree begins for users who may not see all.
 * Leaves to others: the levels themselves (levels.ts), what is shown of them.
 */
import { batch, type Signal, signal } from '@preact/signals'
import { ApiError, type Cluster } from '../../api/http.ts'
import { follow, getKey, type KeyEvent, type Node } from '../../api/keys.ts'
import { Code, codeOf, isRefusal, messageOf } from '../../api/messages.ts'
import { type Entry, isRemoval, Levels } from './levels.ts'
import { isBelow, isHidden, nameOf, namesOf, pathOf } from './paths.ts'
import { readExport } from './subtree.ts'

/** The key or directory that the address names. */
export type Opened =
  | { readonly kind: 'loading' | 'missing'; readonly path: string }
  /** `seenMs` (of `performance.now`) is when its TTL was what the node says. */
  | { readonly kind: 'there'; readonly path: string; readonly node: Node; readonly seenMs: number }
  | { readonly kind: 'refused' | 'failed'; readonly path: string; readonly message: string }

/** A value that somebody is writing. It stays when other keys are looked at meanwhile. */
export interface Draft {
  readonly text: string
  /** The `modifiedIndex` of what it is to replace; undefined: there was no such key. */
  readonly base: number | undefined
}

/** What the user is asked in front of the page, about a node as it was then. */
export interface Question {
  readonly kind: 'create' | 'move' | 'remove' | 'import'
  readonly node: Node
}

/** Events kept while a listing is on its way. Of more the oldest go: a listing that takes so long is newer than they are. */
const MEANWHILE_MAX = 100_000

/** By cluster. They outlive the page, so that nobody loses a text who looks at another one. */
const DRAFTS = new Map<string, Signal<ReadonlyMap<string, Draft>>>()

export class KeysSession {
  readonly cluster: Cluster
  readonly rows = signal<readonly Entry[]>([])
  readonly opened = signal<Opened>({ kind: 'loading', path: '/' })
  /** Directories that are being listed. */
  readonly loading = signal<ReadonlySet<string>>(new Set())
  /** What the user should know about the tree as a whole; empty: nothing. */
  readonly problem = signal('')
  /** Whether the user may list nothing on the way to the open key. */
  readonly isRefused = signal(false)
  readonly isConnected = signal(true)
  readonly showsHidden = signal(false)
  /** What is shown of the open key. */
  readonly view = signal<'value' | 'changes'>('value')
  readonly question = signal<Question | undefined>(undefined)
  /** By path. */
  readonly drafts: Signal<ReadonlyMap<string, Draft>>
  readonly #end = new AbortController()
  /** Ends the watch of the tree, to begin it elsewhere. */
  #watching = new AbortController()
  /** Ends the watch of an open key that the other does not see. */
  #aside = new AbortController()
  readonly #listeners = new Set<(event: KeyEvent) => void>()
  /** Of the last event that said what became of the open key: an answer that is older says less. */
  #toldIndex = 0
  #levels = new Levels('/')
  /** The open directory alone: it stays listed when it is folded in the tree. */
  #listed = new Levels('/')
  #started: Promise<void> | undefined
  #meanwhile: KeyEvent[] = []
  #isDrawing = false

  constructor(cluster: Cluster) {
    this.cluster = cluster
    this.drafts = DRAFTS.get(cluster.base) ?? signal(new Map())
    DRAFTS.set(cluster.base, this.drafts)
  }

  end(): void {
    for (const one of [this.#end, this.#watching, this.#aside]) one.abort()
  }

  /** Calls back at each event that the tree hears of. @returns how to stop that. */
  listen(onEvent: (event: KeyEvent) => void): () => void {
    this.#listeners.add(onEvent)
    return () => this.#listeners.delete(onEvent)
  }

  /** @param draft undefined: it was saved, or given up. */
  setDraft(path: string, draft: Draft | undefined): void {
    const drafts = new Map(this.drafts.value)
    if (draft === undefined) drafts.delete(path)
    else drafts.set(path, draft)
    this.drafts.value = drafts
  }

  isOpen(path: string): boolean {
    return this.#levels.isOpen(path)
  }

  countOf(path: string): number | undefined {
    return this.#levels.childrenOf(path)?.length
  }

  /** Of the open directory. They change when `rows` does. */
  get children(): readonly Entry[] | undefined {
    return this.#listed.childrenOf(this.opened.value.path)
  }

  placeOf(entry: Entry): number {
    return this.#levels.placeOf(entry)
  }

  /** Opens a key or a directory, and the directories on the way to it. */
  async show(path: string): Promise<void> {
    if (this.opened.value.path !== path) this.view.value = 'value'
    this.opened.value = { kind: 'loading', path }
    this.#toldIndex = 0
    this.#listed = new Levels(path)
    if (this.#isOutside(path)) this.#started = undefined
    this.#started ??= this.#start(path)
    await this.#started
    if (this.opened.value.path !== path) return
    this.#followAside(path)
    const names = namesOf(path)
    const above = names.map((_, at) => pathOf(names.slice(0, at))).filter((one) => !this.#isOutside(one))
    for (const directory of above) if (!this.isOpen(directory)) await this.#list(directory).catch(() => {})
    await this.reload(path)
  }

  /** Reads the open key again, unless another was opened meanwhile. */
  async reload(path = this.opened.value.path): Promise<void> {
    let next: Opened
    let index = Number.POSITIVE_INFINITY
    try {
      const answer = await this.#list(path)
      index = answer.index
      next = { kind: 'there', path, node: answer.node, seenMs: performance.now() }
    } catch (error) {
      next = openedAfter(path, error)
      if (next.kind === 'missing' && error instanceof ApiError) index = error.index
    }
    const isWanted = this.opened.value.path === path && !this.#end.signal.aborted
    if (isWanted && index >= this.#toldIndex) this.opened.value = next
  }

  /** Opens or closes a directory in the tree, and leaves what is shown beside it. */
  async toggle(path: string): Promise<void> {
    if (this.isOpen(path)) {
      this.#levels.close(path)
      this.#draw()
      return
    }
    try {
      await this.#list(path)
      this.problem.value = ''
    } catch (error) {
      this.problem.value = `${path} could not be listed: ${messageOf(error)}`
    }
  }

  async setHidden(shows: boolean): Promise<void> {
    this.showsHidden.value = shows
    this.problem.value = ''
    try {
      for (const directory of new Set([...this.#levels.open, ...this.#listed.open])) await this.#list(directory)
    } catch (error) {
      this.showsHidden.value = false
      this.problem.value = isRefusal(error) ? 'Only root may list hidden keys. Log in as root.' : messageOf(error)
    }
  }

  /** Finds where the tree begins: at the root, or at the first directory on the way to the open key that the user may list. */
  async #start(path: string): Promise<void> {
    this.#watching.abort()
    this.#watching = new AbortController()
    this.isRefused.value = false
    const names = namesOf(path)
    for (let depth = 0; depth <= names.length; depth += 1) {
      const top = pathOf(names.slice(0, depth))
      this.#levels = new Levels(top)
      try {
        const index = await this.#listFirst(top)
        this.#follow(top, index)
        this.problem.value = ''
        return
      } catch (error) {
        if (!isRefusal(error)) {
          this.problem.value = messageOf(error)
          // The next try begins anew.
          this.#started = undefined
          return
        }
      }
    }
    this.#levels = new Levels('/')
    this.isRefused.value = true
    this.#started = undefined
  }

  async #listFirst(top: string): Promise<number> {
    const { node, index } = await read(this.cluster, top, this.#end.signal)
    // Who may see one key and nothing else has no tree.
    if (node.dir !== true) throw new ApiError(403, `${top} is no directory.`)
    this.#levels.set(top, node.nodes ?? [], index)
    this.#draw()
    return index
  }

  #follow(top: string, index: number): void {
    follow(this.cluster, top === '/' ? top : `${top}/`, {
      from: index + 1,
      signal: this.#watching.signal,
      onEvent: (event) => this.#take(event),
      onGap: () => {
        for (const directory of this.#levels.open) this.#list(directory).catch(() => this.#levels.close(directory))
        this.reload().catch(() => {})
      },
      onConnection: (isThere) => {
        this.isConnected.value = isThere
      },
    }).catch(() => {
      this.problem.value = 'This page may be out of date: your user may not watch these keys. Reload it to see changes.'
    })
  }

  /** A watch from above does not see what is hidden; one that begins there does. */
  #followAside(path: string): void {
    this.#aside.abort()
    this.#aside = new AbortController()
    const { signal } = this.#aside
    if (!isHidden(path) || this.#end.signal.aborted) return
    follow(this.cluster, path, { signal, onEvent: (event) => this.#take(event) }).catch(() => {})
  }

  #take(event: KeyEvent): void {
    if (this.loading.value.size > 0) {
      this.#meanwhile.push(event)
      if (this.#meanwhile.length > MEANWHILE_MAX) this.#meanwhile.shift()
    }
    this.#levels.apply(event)
    this.#listed.apply(event)
    this.#draw()
    this.#takeOpened(event)
    for (const listener of this.#listeners) listener(event)
  }

  #takeOpened(event: KeyEvent): void {
    const { path, kind } = this.opened.value
    const { key, modifiedIndex } = event.node
    const isItself = key === path
    if (isRemoval(event)) {
      if (!isItself && !isBelow(key, path)) return
      this.#toldIndex = modifiedIndex
      this.opened.value = { kind: 'missing', path }
    } else if (isItself && event.node.dir === true) this.reload(path).catch(console.error)
    else if (isItself) {
      const before = this.opened.value
      if (before.kind === 'there' && before.node.modifiedIndex >= modifiedIndex) return
      this.#toldIndex = modifiedIndex
      this.opened.value = { kind: 'there', path, node: event.node, seenMs: performance.now() }
    } else if (kind === 'missing' && isBelow(path, key)) this.reload(path).catch(console.error)
  }

  /** Reads a key; a directory is opened in the tree by that. */
  async #list(path: string): Promise<{ readonly node: Node; readonly index: number }> {
    this.loading.value = new Set([...this.loading.value, path])
    try {
      const { node, index } = await read(this.cluster, path, this.#end.signal)
      if (node.dir !== true) return { node, index }
      const { nodes = [], ...directory } = node
      const hidden = this.showsHidden.value ? await this.#hiddenIn(path) : []
      if (!this.#isOutside(path)) {
        this.#levels.set(path, [...nodes, ...hidden], index)
        for (const event of this.#meanwhile) this.#levels.apply(event)
      }
      if (path === this.opened.value.path) {
        this.#listed = new Levels(path)
        this.#listed.set(path, [...nodes, ...hidden], index)
        for (const event of this.#meanwhile) this.#listed.apply(event)
      }
      return { node: directory, index }
    } finally {
      const left = new Set(this.loading.value)
      left.delete(path)
      batch(() => {
        this.loading.value = left
        this.#draw()
      })
      if (left.size === 0) this.#meanwhile = []
    }
  }

  async #hiddenIn(path: string): Promise<readonly Node[]> {
    const { nodes = [] } = await readExport(this.cluster, path, { signal: this.#end.signal })
    return nodes.filter(({ key }) => nameOf(key).startsWith('_'))
  }

  /** Whether a path is above the top of the tree, or beside it. */
  #isOutside(path: string): boolean {
    const { top } = this.#levels
    return path !== top && !isBelow(top, path)
  }

  /** Shows the rows as they are by then, once a frame however many events come. */
  #draw(): void {
    if (this.#isDrawing) return
    this.#isDrawing = true
    requestAnimationFrame(() => {
      this.#isDrawing = false
      this.rows.value = this.#levels.rows()
    })
  }
}

/** Some users may read `/a/` and not `/a`, since patterns are compared with what was asked. */
async function read(
  cluster: Cluster,
  path: string,
  signal: AbortSignal,
): Promise<{ readonly node: Node; readonly index: number }> {
  try {
    return await getKey(cluster, path, {}, signal)
  } catch (error) {
    if (!isRefusal(error) || path === '/') throw error
    return await getKey(cluster, `${path}/`, {}, signal)
  }
}

function openedAfter(path: string, error: unknown): Opened {
  if (codeOf(error) === Code.notFound || codeOf(error) === Code.notADirectory) return { kind: 'missing', path }
  return { kind: isRefusal(error) ? 'refused' : 'failed', path, message: messageOf(error) }
}
