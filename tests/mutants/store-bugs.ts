/** Bugs of the store: keys, expiry, rows, watchers, and the database itself. */
import type { Bug } from './bug.ts'

const MACHINE = 'src/store/state-machine.ts'
const KEYSPACE = 'src/store/keyspace.ts'
const DATABASE = 'src/disk/database.ts'
const WATCH = 'src/store/watch.ts'

const KEYS: readonly Bug[] = [
  {
    name: 'a swap takes place when one of two conditions holds',
    file: 'src/store/comparisons.ts',
    find: 'if (indexHolds && valueHolds) return undefined',
    put: 'if (indexHolds || valueHolds) return undefined',
    risks: 'data',
  },
  {
    name: 'a TTL is cut to whole seconds',
    file: 'src/store/writes.ts',
    find: 'clockMs + ttl.ms)',
    put: 'clockMs + Math.floor(ttl.ms / 1000) * 1000)',
    risks: 'data',
  },
  {
    name: 'keys that were refreshed fall due at their old time',
    file: 'src/store/expiry.ts',
    find: `      const slot = old.dueSlot
      old.dueSlot = -1
      this.#settle(slot, node)`,
    put: `      const slot = old.dueSlot
      old.dueSlot = -1
      node.dueSlot = slot
      this.#heap[slot] = node`,
    risks: 'data',
  },
  {
    name: 'keys that were read from the disk have no deadline',
    file: KEYSPACE,
    find: '    if (node.deadlineMs !== 0) this.due.add(node)\n    return found',
    put: '    return found',
    risks: 'data',
  },
  {
    name: 'sweeping a removed directory deletes what was made there since',
    file: KEYSPACE,
    find: 'if (this.find(node.key) === undefined) gone(node.key)',
    put: 'gone(node.key)',
    risks: 'data',
  },
  {
    name: 'a refresh makes an event',
    file: MACHINE,
    find: 'if (outcome.ok && !outcome.event.refresh) this.#happened(outcome.event, removed)',
    put: 'if (outcome.ok) this.#happened({ ...outcome.event, refresh: false }, removed)',
    risks: 'data',
  },
  {
    name: 'an update gives a key a new creation',
    file: 'src/store/writes.ts',
    find: 'makeFile(old.key, value, old.createdIndex, index,',
    put: 'makeFile(old.key, value, index, index,',
    risks: 'neither',
    test: 'tests/store/keyspace.test.ts',
  },
]

const ROWS: readonly Bug[] = [
  {
    name: 'directories that a write made on its way have no row',
    file: KEYSPACE,
    find: '      this.#changed.set(made.key, made)\n',
    put: '',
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
    file: 'src/store/snapshot.ts',
    find: 'if (end.readUInt32BE(9) !== this.#checksum)',
    put: 'if (end.readUInt32BE(9) < 0)',
    risks: 'data',
  },
]

const WATCHERS: readonly Bug[] = [
  {
    name: 'watchers do not look back after a snapshot was installed',
    file: MACHINE,
    find: '    this.watchers.resume(missedFrom)\n',
    put: '',
    risks: 'data',
  },
  {
    name: 'a watcher that caught up misses the next event',
    file: 'src/store/watch-catchup.ts',
    find: 'watcher.nextIndex = Math.max(watcher.nextIndex, storeIndex + 1)',
    put: 'watcher.nextIndex = Math.max(watcher.nextIndex, storeIndex + 2)',
    risks: 'data',
  },
  {
    name: 'events leave memory before their rows are drawn',
    file: 'src/store/history.ts',
    find: '      if ((this.#events[this.#head] as Event).index > this.#drawnTo) return\n',
    put: '',
    risks: 'data',
    seenToo: 'tests/store/history.test.ts',
  },
  {
    name: 'an event that a slow watcher refused is not offered again',
    file: WATCH,
    find: '    watcher.nextIndex = event.index\n    return false',
    put: '    return false',
    risks: 'data',
  },
]

const LEVEL: readonly Bug[] = [
  {
    name: 'LevelDB is not told to sync',
    file: 'src/disk/level-writer.ts',
    find: 'const SYNCED = { sync: true }',
    put: 'const SYNCED = { sync: false }',
    risks: 'data',
    test: 'tests/disk/synced.test.ts',
  },
  {
    name: 'batches of LevelDB overtake each other',
    file: 'src/disk/level-writer.ts',
    find: 'this.#stored = this.#stored.then(async () => {',
    put: 'this.#stored = Promise.resolve().then(async () => {',
    risks: 'data',
    test: 'tests/disk/synced.test.ts',
  },
  {
    name: 'batches overtake each other in the ring',
    file: DATABASE,
    find: 'const isNext = this.#syncedCount === this.#count',
    put: 'const isNext = true',
    risks: 'data',
    test: 'tests/disk/ring/order.test.ts',
  },
  {
    name: 'the ring is not synced',
    file: 'src/disk/ring/ring-file.ts',
    find: 'constants.O_DSYNC | ',
    put: '',
    risks: 'data',
    test: 'tests/disk/ring/order.test.ts',
  },
  {
    name: 'the ring overwrites what LevelDB does not have yet',
    file: DATABASE,
    find: '    await this.#otherHalfStored\n',
    put: '',
    risks: 'data',
    test: 'tests/disk/ring/order.test.ts',
  },
  {
    name: 'the count of a torn batch is used again',
    file: 'src/disk/ring/replay.ts',
    find: 'usedCount: Math.max(count, countMax)',
    put: 'usedCount: count',
    risks: 'data',
    test: 'tests/disk/ring/replay.test.ts',
  },
  {
    name: 'a batch that is missing in the ring counts as its end',
    file: 'src/disk/ring/replay.ts',
    find: 'if (countMax > count + 1)',
    put: 'if (countMax < 0)',
    risks: 'data',
    test: 'tests/disk/ring/replay.test.ts',
  },
  {
    name: 'a database that ends before the last synced write is served',
    file: 'src/disk/data-directory.ts',
    find: 'if (noted !== undefined && replay.count < noted.count)',
    put: 'if (noted !== undefined && replay.count < 0)',
    risks: 'data',
    test: 'tests/disk/missing-files.test.ts',
  },
  {
    name: 'a damaged record of a journal counts as its end',
    file: 'src/disk/leveldb/journals.ts',
    find: '    if (damagedAt !== undefined) return',
    put: '    if (damagedAt === -1) return',
    risks: 'data',
    test: 'tests/disk/missing-files.test.ts',
  },
]

export const STORE_BUGS: readonly Bug[] = [...KEYS, ...ROWS, ...WATCHERS, ...LEVEL]
