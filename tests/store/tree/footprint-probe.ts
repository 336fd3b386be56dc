/**
 * Fills a tree with keys of one shape, and prints their estimated size and the actual heap growth. Takes the number of MiB to fill as its
 * argument, and needs `--expose-gc`.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import type { SetCommand } from '../../../src/store/commands/command.ts'
import { decodeCommand, encodeCommand } from '../../../src/store/commands/command-codec.ts'
import { Keyspace } from '../../../src/store/tree/keyspace.ts'
import { set } from '../../../src/store/writes/writes.ts'

const COUNTED_BYTES = Number(process.argv[2]) * 1024 * 1024

const SHAPES: Readonly<Record<string, (n: number) => Partial<SetCommand>>> = {
  'empty values': (n) => ({ path: `/k/${n}` }),
  'values of 100 bytes': (n) => ({ path: `/services/web/${n}`, value: 'x'.repeat(100) }),
  'keys with a TTL': (n) => ({ path: `/services/web/${n}`, value: 'x', ttl: { ms: 2 ** 40, expirationMs: 2 ** 41 } }),
  'values of 4 KiB': (n) => ({ path: `/k/${n}`, value: 'x'.repeat(4096) }),
  'values of 88 KB': (n) => ({ path: `/k/${n}`, value: 'x'.repeat(88_000) }),
  'values of 2 MB': (n) => ({ path: `/k/${n}`, value: 'x'.repeat(2_000_000) }),
  'one wide character in each value': (n) => ({ path: `/k/${n}`, value: `€${'x'.repeat(1000)}` }),
  'empty directories': (n) => ({ path: `/k/${n}`, dir: true }),
  'keys 250 levels deep': (n) => ({ path: `/${n}${'/a'.repeat(249)}` }),
  'deep keys with long names': (n) => ({ path: `/${n}${'/abcdefghijklmno'.repeat(249)}` }),
}

function takenBytes(): number {
  for (let round = 0; round < 3; round += 1) globalThis.gc?.()
  // Whole pages, since V8's limit counts those. Very long strings are kept outside of the heap.
  const old = getHeapSpaceStatistics().filter(({ space_name }) => /^(old|large_object)_space$/.test(space_name))
  return old.reduce((sum, { space_size }) => sum + space_size, getHeapStatistics().external_memory)
}

function commandOf(parts: Partial<SetCommand>): SetCommand {
  return { kind: 'set', path: '', value: '', dir: false, ttl: undefined, refresh: false, ...parts }
}

function measure(shape: (n: number) => Partial<SetCommand>): number {
  // The encoder keeps a block as long as the longest command.
  encodeCommand(commandOf(shape(0)))
  const before = takenBytes()
  const tree = new Keyspace()
  for (let n = 0; tree.bytes < COUNTED_BYTES; n += 1) {
    set(tree, decodeCommand(encodeCommand(commandOf(shape(n)))) as SetCommand, 0)
    tree.drainChanged()
  }
  return (takenBytes() - before) / tree.bytes
}

console.log(JSON.stringify(Object.fromEntries(Object.entries(SHAPES).map(([name, shape]) => [name, measure(shape)]))))
