/**
 * Microbenchmarks for the parts of a write that do no I/O: encoding, decoding and applying commands, and listing keys.
 *
 * Prints microseconds of CPU time per operation, so that a busy machine does not distort the results. Sorting a listing yields between
 * slices of work, and the longest slice is reported in wall time. Usage: `node bench/core.ts [operations]`.
 */
import { Packr } from 'msgpackr'
import type { Command } from '../src/store/commands/command.ts'
import { decodeCommand, encodeCommand } from '../src/store/commands/command-codec.ts'
import { StateMachine } from '../src/store/state-machine.ts'
import { captureListing, sortListing } from '../src/store/tree/listing.ts'
import type { Node } from '../src/store/tree/node.ts'
import { randomValue } from './requests.ts'

const count = Number(process.argv[2] ?? 100_000)
const value = randomValue(256)

function setCommand(key: number): Command {
  return { kind: 'set', path: `/bench/dir${key % 100}/key${key}`, value, dir: false, ttl: undefined, refresh: false }
}

/** CPU of this process so far, in milliseconds, all threads. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

function report(label: string, startMs: number, operations: number): void {
  const us = ((cpuMs() - startMs) * 1000) / operations
  console.log(`${label.padEnd(52)} ${us.toFixed(2).padStart(9)} us`)
}

function measure(label: string, operations: number, work: (at: number) => void): void {
  for (let at = 0; at < operations / 5; at += 1) work(at)
  const start = cpuMs()
  for (let at = 0; at < operations; at += 1) work(at)
  report(label, start, operations)
}

const commands = Array.from({ length: 1000 }, (_, key) => setCommand(key))
const encoded = commands.map((command) => encodeCommand(command))
measure('encode a set', count, (at) => encodeCommand(commands[at % 1000] as Command))
measure('decode a set', count, (at) => decodeCommand(encoded[at % 1000] as Uint8Array))
const packr = new Packr({ useRecords: false })
const fields = commands.map((command) => [1, 1, ...Object.values(command)])
const packed = fields.map((command) => Buffer.from(packr.pack(command)))
measure('  the same with msgpackr: encode', count, (at) => packr.pack(fields[at % 1000]))
measure('  the same with msgpackr: decode', count, (at) => packr.unpack(packed[at % 1000] as Buffer))

const store = new StateMachine()
const sets = Array.from({ length: count }, (_, key) => encodeCommand(setCommand(key)))
for (const round of ['create', 'replace']) {
  const start = cpuMs()
  for (const bytes of sets) {
    const index = store.appliedIndex + 1
    store.apply({ index, term: 1, stampMs: index }, decodeCommand(bytes))
  }
  report(`decode and apply a set (${round})`, start, count)
}

const listStartMs = cpuMs()
const listed = captureListing(store.tree.find('/') as Node, { recursive: true })
report(`take a recursive listing of ${count} keys, in all`, listStartMs, 1)
let longestSliceMs = 0
const sortStartMs = cpuMs()
for (let slice = performance.now(), work = sortListing(listed); work.next().done !== true; slice = performance.now()) {
  longestSliceMs = Math.max(longestSliceMs, performance.now() - slice)
}
report('  sort it, in all', sortStartMs, 1)
console.log(`${'  longest slice'.padEnd(52)} ${(longestSliceMs * 1000).toFixed(0).padStart(9)} us`)
