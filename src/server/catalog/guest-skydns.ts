/**
 * The records below `/skydns`, as a member's DNS server sees them.
 *
 * Owns: that it shows only what guests may read. It reads the tree at each question, since a copy could be as large as the store.
 */
import type { DirectoryReader, SkydnsSource } from '../../agents/dns/dns-store.ts'
import type { ByName, SkyFolder } from '../../agents/dns/skydns.ts'
import { SKYDNS } from '../../agents/dns/skydns.ts'
import { guestMayAccess } from '../../auth/access.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { StateMachine, StoreObserver } from '../../store/state-machine.ts'
import { isHiddenName } from '../../store/tree/children.ts'
import type { Node } from '../../store/tree/node.ts'

export class GuestSkydns implements SkydnsSource {
  readonly done = Promise.resolve()
  /** That of the services is the store's already. */
  readonly index = 0
  readonly hidden: DirectoryReader = { read: (path) => this.#entryAt(path), refresh: () => {} }
  readonly ancestors = this.hidden
  readonly #store: StateMachine
  readonly #records: AuthRecords

  constructor(store: StateMachine, signal: AbortSignal, onChange: () => void) {
    this.#store = store
    this.#records = new AuthRecords(() => store.auth)
    const observer: StoreObserver = {
      onEvent: ({ node }) => void (node.key.startsWith(SKYDNS) && onChange()),
      onAuthChanged: onChange,
      onSnapshotInstalled: onChange,
    }
    store.observers.add(observer)
    signal.addEventListener('abort', () => store.observers.delete(observer), { once: true })
  }

  get top(): SkyFolder {
    const entry = this.#entryAt(SKYDNS)
    return typeof entry === 'object' ? entry : folderOf(undefined)
  }

  #entryAt(key: string): SkyFolder | string | undefined {
    const isOpen = !this.#store.auth.enabled || guestMayAccess(this.#records, { key, write: false, recursive: true })
    const node = isOpen ? this.#store.tree.find(key) : undefined
    return node?.dir === true ? folderOf(node) : node?.value
  }
}

/** Like a listing, it leaves hidden names out. */
function folderOf(directory: Node | undefined): SkyFolder {
  const part = <T>(names: () => Iterable<string>, entryOf: (node: Node) => T | undefined): ByName<T> => {
    const get = (name: string): T | undefined => {
      const node = isHiddenName(name) ? undefined : directory?.children?.get(name)
      return node && entryOf(node)
    }
    return { get, keys: names }
  }
  return {
    folders: part(
      () => directory?.children?.directories ?? [],
      (node) => (node.dir ? folderOf(node) : undefined),
    ),
    values: part(
      () => directory?.children?.keys() ?? [],
      (node) => node.value,
    ),
  }
}
