/**
 * The records below `/skydns`, filtered for the member's DNS server to what the guest role may read.
 *
 * Every query reads the tree, since a copy could be as large as the store.
 */
import type { DirectoryReader, SkydnsSource } from '../../agents/dns/dns-store.ts'
import type { ByName, SkydnsDirectory } from '../../agents/dns/skydns.ts'
import { SKYDNS_DIRECTORY } from '../../agents/dns/skydns.ts'
import { guestMayAccess } from '../../auth/access.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { StoreObserver } from '../../store/ports.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { isHiddenName } from '../../store/tree/children.ts'
import type { Node } from '../../store/tree/node.ts'

export class GuestSkydns implements SkydnsSource {
  readonly done = Promise.resolve()
  /** Unused, because `GuestServices.index` already reports the store index. */
  readonly index = 0
  readonly hiddenDirectories: DirectoryReader = { read: (path) => this.#entryAt(path), refresh: () => {} }
  readonly ancestors = this.hiddenDirectories
  readonly #store: StateMachine
  readonly #authRecords: AuthRecords

  constructor(store: StateMachine, signal: AbortSignal, onChange: () => void) {
    this.#store = store
    this.#authRecords = new AuthRecords(() => store.auth)
    const observer: StoreObserver = {
      onEvent: ({ node }) => void (node.key.startsWith(SKYDNS_DIRECTORY) && onChange()),
      onAuthChanged: onChange,
      onSnapshotInstalled: onChange,
    }
    store.observers.add(observer)
    signal.addEventListener('abort', () => store.observers.delete(observer), { once: true })
  }

  get top(): SkydnsDirectory {
    const entry = this.#entryAt(SKYDNS_DIRECTORY)
    return typeof entry === 'object' ? entry : folderOf(undefined)
  }

  #entryAt(key: string): SkydnsDirectory | string | undefined {
    const isReadable =
      !this.#store.auth.enabled || guestMayAccess(this.#authRecords, { key, write: false, recursive: true })
    const node = isReadable ? this.#store.tree.find(key) : undefined
    return node?.dir === true ? folderOf(node) : node?.value
  }
}

/** Omits hidden names, as a directory listing does. */
function folderOf(directory: Node | undefined): SkydnsDirectory {
  const lookupOf = <T>(names: () => Iterable<string>, entryOf: (node: Node) => T | undefined): ByName<T> => {
    const get = (name: string): T | undefined => {
      const node = isHiddenName(name) ? undefined : directory?.children?.get(name)
      return node && entryOf(node)
    }
    return { get, keys: names }
  }
  return {
    subdirectories: lookupOf(
      () => directory?.children?.directories ?? [],
      (node) => (node.dir ? folderOf(node) : undefined),
    ),
    values: lookupOf(
      () => directory?.children?.keys() ?? [],
      (node) => node.value,
    ),
  }
}
