/**
 * Prints the heap size of a catalog as a fraction of its store's size, for each worst-case registration pattern. Run it with `--expose-gc`.
 */
import { MemberCatalog } from '../../../src/server/catalog/member-catalog.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'

/** With a string of its own, as a request has. */
const record = (fields) => Buffer.from(JSON.stringify({ host: 'h', port: 1, ...fields })).toString()
const LONG = 'x'.repeat(5000)

/** How many instances, and the writes of each. The catalog sees each round. */
const SHAPES = {
  instances: [20_000, (n) => [`s/${n}`, 'h:1']],
  services: [10_000, (n) => [`${n}/1`, record({ tags: ['a'] })]],
  directories: [100, (n) => [`${n}${'/a'.repeat(100)}/1`, 'h:1']],
  'long names': [500, (n) => [`${LONG.slice(1000)}${n}/1`, 'h:1']],
  tags: [2000, (n) => [`${n % 10}/${n}`, record({ tags: Array.from({ length: 256 }, (_, at) => `${n * 256 + at}`) })]],
  'written again': [1000, (n) => [`s/${n}`, record({ text: LONG })], (n) => [`s/${n}`, record({ text: LONG })]],
  shortened: [5000, (n) => [`s/${n}`, record({ ignored: LONG })], (n) => [`s/${n}`, record({})]],
  recovering: [
    5000,
    (n) => [`s/_meta/${n}`, record({ status: 'critical', text: LONG })],
    (n) => [`s/_meta/${n}`, record({})],
  ],
}

function heapBytes() {
  globalThis.gc()
  return process.memoryUsage().heapUsed
}

/** In a function, so that no variable keeps a service alive. */
function sortAll(catalog) {
  for (const { instances } of catalog.services()) void instances
}

const shares = {}
for (const [shape, [count, ...rounds]] of Object.entries(SHAPES)) {
  const history = { eventsMax: 1, eventsBytesMax: 1, memoryEventsMax: 1, memoryBytesMax: 1 }
  const store = new StateMachine({ history })
  const catalog = new MemberCatalog(store, { spareBytes: 2 ** 18, onTruncated: () => {} })
  for (const keyOf of rounds) {
    for (let n = 0; n < count; n += 1) {
      const [key, value] = keyOf(n)
      const command = { kind: 'set', path: `/services/${key}`, value, dir: false, ttl: undefined, refresh: false }
      store.apply({ index: store.appliedIndex + 1, term: 1, stampMs: 0 }, command)
    }
    await catalog.sync()
  }
  sortAll(catalog)
  const withCatalog = heapBytes()
  catalog.drop()
  shares[shape] = (withCatalog - heapBytes()) / store.tree.bytes
}
console.log(JSON.stringify(shares))
