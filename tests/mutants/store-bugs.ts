/** Bugs in the store: keys, expiry, stored rows and watchers. */
import type { Bug } from './bug.ts'

const MACHINE = 'src/store/state-machine.ts'
const KEYSPACE = 'src/store/tree/keyspace.ts'
const WATCH = 'src/store/watches/watch.ts'

const KEYS: readonly Bug[] = [
  {
    name: 'a swap takes place when one of two conditions holds',
    file: 'src/store/writes/comparisons.ts',
    find: 'if (indexHolds && valueHolds) return undefined',
    put: 'if (indexHolds || valueHolds) return undefined',
    risks: 'data',
  },
  {
    name: 'a TTL is cut to whole seconds',
    file: 'src/store/writes/writes.ts',
    find: 'clockMs + ttl.ms)',
    put: 'clockMs + Math.floor(ttl.ms / 1000) * 1000)',
    risks: 'data',
  },
  {
    name: 'keys that were refreshed fall due at their old time',
    file: 'src/store/tree/expiry.ts',
    find: `      const slot = old.dueSlot
      old.dueSlot = -1
      this.#sift(slot, node)`,
    put: `      const slot = old.dueSlot
      old.dueSlot = -1
      this.#place(slot, node)`,
    risks: 'data',
  },
  {
    name: 'keys that were read from the disk have no deadline',
    file: KEYSPACE,
    find: '    if (node.deadlineMs !== 0) this.expiryHeap.add(node)\n    return found',
    put: '    return found',
    risks: 'data',
  },
  {
    name: 'the rows of a removed directory stay',
    file: KEYSPACE,
    find: 'this.#changed.recordRemovedDirectory(node)',
    put: 'this.#changed.bytes += 0',
    risks: 'data',
  },
  {
    name: 'a checkpoint leaves out renewals',
    file: KEYSPACE,
    find: '    this.#renewedFrom ??= node.modifiedIndex\n',
    put: '    this.#renewedFrom = node.modifiedIndex\n',
    risks: 'data',
  },
  {
    name: 'a renewal gives a permanent key a TTL',
    file: 'src/store/writes/renew.ts',
    find: 'old !== undefined && old.deadlineMs !== 0',
    put: 'old !== undefined',
    risks: 'data',
  },
  {
    name: 'a refresh makes an event',
    file: 'src/store/writes/key-writes.ts',
    find: '    if (event.refresh) return\n',
    put: '    if (event.refresh) return this.#onEvent({ ...event, refresh: false }, removed)\n',
    risks: 'data',
  },
  {
    name: 'only the first condition of a transaction counts',
    file: 'src/store/writes/transaction.ts',
    find: 'command.conditions.entries()',
    put: 'command.conditions.slice(0, 1).entries()',
    risks: 'data',
  },
  {
    name: 'a transaction is made without a rehearsal',
    file: 'src/store/writes/transaction.ts',
    find: 'command.changes.entries()',
    put: 'command.changes.slice(0, 1).entries()',
    risks: 'data',
  },
  {
    name: 'a change deep below a directory does not count as a change of it',
    file: 'src/store/tree/children.ts',
    find: '    node.children.#parent = this\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a directory forgets on the disk that something was taken out of it',
    file: 'src/store/saving/rows.ts',
    find: 'new Children(), modifiedIndex)',
    put: 'new Children())',
    risks: 'data',
  },
  {
    name: 'an update gives a key a new creation',
    file: 'src/store/writes/writes.ts',
    find: 'makeFile(old.key, value, old.createdIndex, index,',
    put: 'makeFile(old.key, value, index, index,',
    risks: 'neither',
    test: 'tests/store/tree/keyspace.test.ts',
  },
]

const ROWS: readonly Bug[] = [
  {
    name: 'directories that a write made on its way have no row',
    file: KEYSPACE,
    find: '      this.#onAdded(made, undefined)\n',
    put: '      this.#memory.bytes += nodeBytes(made)\n      this.checksum.add(made)\n',
    risks: 'data',
  },
  {
    name: 'the row of a deleted key stays',
    file: KEYSPACE,
    find: '    this.#changed.set(node.key, undefined)\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a snapshot does not bring its clock',
    file: MACHINE,
    find: '    this.#clockMs = staged.#clockMs\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'the checksum of a snapshot is not compared',
    file: 'src/store/saving/snapshot.ts',
    find: 'if (end.readUInt32BE(9) !== this.#checksum)',
    put: 'if (end.readUInt32BE(9) < 0)',
    risks: 'data',
  },
]

const WATCHERS: readonly Bug[] = [
  {
    name: 'watchers do not look back after a snapshot was installed',
    file: MACHINE,
    find: '    this.watchers.catchUpFrom(missedFrom)\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a watcher that caught up misses the next event',
    file: 'src/store/watches/watch-catchup.ts',
    find: 'watcher.nextIndex = Math.max(watcher.nextIndex, storeIndex + 1)',
    put: 'watcher.nextIndex = Math.max(watcher.nextIndex, storeIndex + 2)',
    risks: 'data',
  },
  {
    name: 'events leave memory before they are saved',
    file: 'src/store/events/history.ts',
    find: '      if ((this.#events[this.#head] as Event).index > this.#savedTo) return\n',
    put: '',
    risks: 'data',
    seenToo: 'tests/store/events/history.test.ts',
  },
  {
    name: 'an event that a slow watcher refused is not offered again',
    file: WATCH,
    find: '    watcher.nextIndex = event.index\n    return false',
    put: '    return false',
    risks: 'data',
  },
]

export const STORE_BUGS: readonly Bug[] = [...KEYS, ...ROWS, ...WATCHERS]
