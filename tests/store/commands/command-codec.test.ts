/** Tests the binary encoding of commands. */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ADVANCED_INDEX_MAX } from '../../../src/api.ts'
import { ByteReader, ByteWriter } from '../../../src/store/bytes.ts'
import type { Command } from '../../../src/store/commands/command.ts'
import { decodeCommand, encodeCommand } from '../../../src/store/commands/command-codec.ts'
import { COMMANDS, usesFence } from '../../../src/store/commands/command-table.ts'
import { msgpackEncoding } from '../../../src/store/commands/encodings.ts'
import { FeatureLevel } from '../../../src/store/commands/feature-level.ts'
import { cases } from '../../support/search.ts'

const path = fc.string({ unit: 'grapheme', maxLength: 12 }).map((text) => `/${text}`)
const value = fc.string({ unit: 'grapheme', maxLength: 40 })
const ttl = fc.option(fc.record({ ms: fc.maxSafeInteger(), expirationMs: fc.maxSafeInteger() }), { nil: undefined })
const dir = fc.boolean()
const refresh = fc.boolean()
const prevIndex = fc.oneof(fc.maxSafeNat(), fc.bigInt({ min: 2n ** 53n, max: 2n ** 64n - 1n }))
const prevValue = value
const urls = fc.option(fc.array(value, { maxLength: 3 }), { nil: undefined })
const name = fc.option(value, { nil: undefined })

const maybe = (arbitrary) => fc.option(arbitrary, { nil: undefined })
const to = fc.nat({ max: ADVANCED_INDEX_MAX })
const index = maybe(fc.maxSafeNat())

const KEY_FIELDS = {
  set: { path, value, dir, ttl, refresh },
  create: { path, value, dir, ttl, inOrder: fc.boolean() },
  update: { path, value, ttl, refresh },
  compareAndSwap: { path, value, ttl, refresh, prevIndex, prevValue },
  delete: { path, dir, recursive: fc.boolean() },
  compareAndDelete: { path, prevIndex, prevValue },
}
const anyOf = (table) =>
  fc.oneof(...Object.keys(table).map((kind) => fc.record({ kind: fc.constant(kind), ...table[kind] })))

const FIELDS = {
  ...KEY_FIELDS,
  expire: { term: fc.maxSafeNat() },
  putMember: { id: value, peerUrls: urls, name, clientUrls: urls },
  removeMember: { id: value },
  auth: { prevAuthIndex: fc.maxSafeNat(), puts: fc.array(fc.record({ key: value, value: name }), { maxLength: 8 }) },
  access: { prevAuthIndex: fc.maxSafeNat(), puts: fc.array(fc.record({ key: value, value: name }), { maxLength: 30 }) },
  purge: { key: path },
  renew: { renewals: fc.array(fc.record({ ttl: ttl.filter((one) => one !== undefined), paths: fc.array(path) })) },
  advanceIndex: { to },
  skipIndex: { to },
  raiseLevel: { to: fc.nat() },
  transaction: {
    note: value,
    conditions: fc.array(
      fc.record({ path, prevExist: fc.boolean(), prevIndex: index, prevValue: name, unchangedSince: index }),
    ),
    changes: fc.array(
      anyOf(KEY_FIELDS).filter(({ inOrder }) => !inOrder),
      { minLength: 1 },
    ),
  },
}
const anyCommand = anyOf(FIELDS)

test.for(Object.keys(COMMANDS))('the %s command survives encoding and decoding', async (kind) => {
  expect(FIELDS, 'say here what its fields can hold').toHaveProperty(kind)
  const by = maybe(fc.record({ timeMs: fc.maxSafeNat(), author: value }))
  await fc.assert(
    fc.property(anyOf({ [kind]: { ...FIELDS[kind], by } }), (command) => {
      expect(decodeCommand(encodeCommand(command))).toEqual(command)
    }),
    { numRuns: cases(200) },
  )
})

test('an auth fence survives encoding, with or without authorship', async () => {
  const fence = fc.record({ authIndex: fc.maxSafeNat(), keysJson: value })
  const by = maybe(fc.record({ timeMs: fc.maxSafeNat(), author: value }))
  await fc.assert(
    fc.property(anyCommand.filter(usesFence), fence, by, (plain, fence, by) => {
      const fenced =
        plain.kind === 'renew' ? { renewals: plain.renewals.map((each) => ({ ...each, fence })) } : { fence }
      const command = { ...plain, ...fenced, by }
      expect(decodeCommand(encodeCommand(command, FeatureLevel.fences))).toEqual(command)
    }),
  )
})

test('the generic encoding for new command kinds round-trips every field type', async () => {
  await fc.assert(
    fc.property(anyCommand, (command) => {
      const writer = new ByteWriter()
      msgpackEncoding(command.kind).write(writer, command)
      expect(msgpackEncoding(command.kind).read(new ByteReader(writer.finish()))).toEqual(command)
    }),
  )
})

/** A command of each kind, with the bytes that stored logs of format 3 have. */
const RELEASED = JSON.parse(readFileSync(join(import.meta.dirname, 'released-commands.json'), 'utf8'))

test('the encoding of released commands does not change', () => {
  for (const { command, hex } of RELEASED)
    expect(Buffer.from(encodeCommand(command)).toString('hex'), command.kind).toBe(hex)
})

test('only released command kinds are available at released feature levels', () => {
  const known = Object.keys(COMMANDS).filter((kind) => COMMANDS[kind].level <= FeatureLevel.transactions)
  expect(known).toEqual(RELEASED.map(({ command }) => command.kind))
})

test('an encoded command is not overwritten when later commands are encoded', async () => {
  await fc.assert(
    fc.property(fc.array(anyCommand, { maxLength: 20 }), (commands) => {
      expect(commands.map((each) => encodeCommand(each)).map(decodeCommand)).toEqual(commands)
    }),
  )
})

test('a multi-megabyte value survives encoding and decoding', () => {
  const command: Command = {
    kind: 'set',
    path: '/k',
    value: 'ä'.repeat(3_000_000),
    dir: false,
    ttl: undefined,
    refresh: false,
  }
  expect(decodeCommand(encodeCommand(command))).toEqual(command)
})

test('a command that fails to encode does not corrupt the next one', () => {
  const next: Command = { kind: 'advanceIndex', to: 7 }
  expect(() => encodeCommand({ kind: 'advanceIndex', to: -1 })).toThrow('index')
  expect(decodeCommand(encodeCommand(next))).toEqual(next)
})

test('advanceIndex with an invalid or too large index fails to encode', () => {
  for (const to of [ADVANCED_INDEX_MAX + 1, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY]) {
    expect(() => encodeCommand({ kind: 'advanceIndex', to })).toThrow('index')
  }
})

const known = encodeCommand({ kind: 'expire', term: 7 })

test.each([
  ['version', 0],
  ['code', 1],
])('decoding an unknown %s fails with "needs a newer muster"', (_what, at) => {
  const bytes = Buffer.from(known)
  bytes[at] = 99
  expect(() => decodeCommand(bytes)).toThrow(
    expect.objectContaining({
      code: 'MUSTER_COMMAND_UNKNOWN',
      message: expect.stringMatching(/needs a newer muster$/),
    }),
  )
})

test('truncated or trailing bytes fail with MUSTER_DATA_DAMAGED', () => {
  const damaged = expect.objectContaining({ code: 'MUSTER_DATA_DAMAGED' })
  for (let length = 0; length < known.length; length += 1) {
    expect(() => decodeCommand(known.subarray(0, length))).toThrow(damaged)
  }
  expect(() => decodeCommand(Buffer.concat([known, Buffer.from([0])]))).toThrow(damaged)
})
