/**
 * The bytes of a command, as they stand in the log.
 *
 * Owns: the encoding and its history. Leaves to others: what commands mean (command.ts), checksums and entries (raft).
 *
 * `<version u8> <code u8> <fields…>`. Version 2 has a byline behind the fields, and 1 has none; a new code needs no new version. A command
 * that this release does not know must end the process, for skipping it would make this member differ from the others (`level.ts`).
 */
import assert from 'node:assert'
import { ADVANCED_INDEX_MAX } from '../api.ts'
import { ByteReader, ByteWriter } from './bytes.ts'
import {
  AUTH_PUTS_MAX,
  type AuthPut,
  type Command,
  type KeyCondition,
  type PrevIndex,
  type TransactionChange,
  type TransactionCommand,
  type Ttl,
} from './command.ts'
import { StoreError } from './errors.ts'

const Version = { plain: 1, withByline: 2 } as const

/** On disk and between members. Never reuse one. */
const Code = {
  set: 1,
  create: 2,
  update: 3,
  compareAndSwap: 4,
  delete: 5,
  compareAndDelete: 6,
  expire: 7,
  putMember: 8,
  removeMember: 9,
  auth: 10,
  advanceIndex: 11,
  raiseLevel: 12,
  transaction: 13,
  skipIndex: 14,
} as const satisfies Record<Command['kind'], number>

const FLAG_1 = 1
const FLAG_2 = 2
const HAS_TTL = 4

const Given = { prevExist: 1, prevIndex: 2, prevValue: 4, unchangedSince: 8 } as const

const writer = new ByteWriter()

/** Encodes a command. The bytes are never changed afterwards. */
export function encodeCommand(command: Command): Uint8Array {
  // The last command may have been refused halfway.
  if (writer.length > 0) writer.finish()
  const { by } = command
  writer.u8(by === undefined ? Version.plain : Version.withByline)
  write(command)
  if (by !== undefined) {
    writer.f64(by.timeMs)
    writer.string(by.author)
  }
  return writer.finish()
}

function write(command: Command): void {
  writer.u8(Code[command.kind])
  switch (command.kind) {
    case 'set':
      writeFlags(command.dir, command.refresh, command.ttl)
      writer.string(command.path)
      writer.string(command.value)
      break
    case 'create':
      writeFlags(command.dir, command.inOrder, command.ttl)
      writer.string(command.path)
      writer.string(command.value)
      break
    case 'update':
      writeFlags(false, command.refresh, command.ttl)
      writer.string(command.path)
      writer.string(command.value)
      break
    case 'compareAndSwap':
      writeFlags(false, command.refresh, command.ttl)
      writer.string(command.path)
      writer.string(command.value)
      writer.u64(command.prevIndex)
      writer.string(command.prevValue)
      break
    case 'delete':
      writeFlags(command.dir, command.recursive, undefined)
      writer.string(command.path)
      break
    case 'compareAndDelete':
      writer.string(command.path)
      writer.u64(command.prevIndex)
      writer.string(command.prevValue)
      break
    case 'expire':
      writer.f64(command.term)
      break
    case 'putMember':
      writer.string(
        JSON.stringify([command.id, command.peerUrls ?? null, command.name ?? null, command.clientUrls ?? null]),
      )
      break
    case 'removeMember':
      writer.string(command.id)
      break
    case 'auth':
      assert(command.puts.length <= AUTH_PUTS_MAX, 'an auth command is small')
      writer.f64(command.prevAuthIndex)
      writer.u32(command.puts.length)
      for (const { key, value } of command.puts) {
        writer.u8(value === undefined ? 0 : 1)
        writer.string(key)
        if (value !== undefined) writer.string(value)
      }
      break
    case 'advanceIndex':
    case 'skipIndex':
      assert(Number.isSafeInteger(command.to) && command.to >= 0, 'an index is a whole number')
      assert(command.to <= ADVANCED_INDEX_MAX, 'an advanced index leaves room for steps')
      writer.f64(command.to)
      break
    case 'raiseLevel':
      writer.u32(command.to)
      break
    case 'transaction':
      writeTransaction(command)
      break
  }
}

function writeTransaction({ conditions, changes, note }: TransactionCommand): void {
  writer.string(note)
  writer.u32(conditions.length)
  for (const { path, prevExist, prevIndex, prevValue, unchangedSince } of conditions) {
    writer.u8(
      (prevExist ? Given.prevExist : 0) |
        (prevIndex === undefined ? 0 : Given.prevIndex) |
        (prevValue === undefined ? 0 : Given.prevValue) |
        (unchangedSince === undefined ? 0 : Given.unchangedSince),
    )
    writer.string(path)
    if (prevIndex !== undefined) writer.f64(prevIndex)
    if (prevValue !== undefined) writer.string(prevValue)
    if (unchangedSince !== undefined) writer.f64(unchangedSince)
  }
  assert(changes.length > 0, 'a transaction changes something')
  writer.u32(changes.length)
  for (const change of changes) {
    assert(change.kind !== 'create' || !change.inOrder, 'a change of a transaction names its key')
    write(change)
  }
}

/**
 * Decodes a command. Its strings are copies.
 *
 * @throws StoreError MUSTER_COMMAND_UNKNOWN for one that only a newer release knows; MUSTER_DATA_DAMAGED for bytes that
 *   are no command.
 */
export function decodeCommand(bytes: Uint8Array): Command {
  const reader = new ByteReader(bytes)
  const version = reader.u8()
  const code = reader.u8()
  const command = version === Version.plain || version === Version.withByline ? read(reader, code) : undefined
  if (command === undefined) {
    throw new StoreError(
      'MUSTER_COMMAND_UNKNOWN',
      `cannot apply command ${code} of version ${version}: this data needs a newer muster`,
    )
  }
  const by = version === Version.withByline ? { timeMs: reader.f64(), author: reader.string() } : undefined
  reader.end()
  return by === undefined ? command : Object.assign(command, { by })
}

function read(reader: ByteReader, code: number): Command | undefined {
  switch (code) {
    case Code.set: {
      const flags = reader.u8()
      const ttl = readTtl(reader, flags)
      const path = reader.string()
      const value = reader.string()
      return { kind: 'set', path, value, dir: (flags & FLAG_1) !== 0, ttl, refresh: (flags & FLAG_2) !== 0 }
    }
    case Code.create: {
      const flags = reader.u8()
      const ttl = readTtl(reader, flags)
      const path = reader.string()
      const value = reader.string()
      return { kind: 'create', path, value, dir: (flags & FLAG_1) !== 0, ttl, inOrder: (flags & FLAG_2) !== 0 }
    }
    case Code.update: {
      const flags = reader.u8()
      const ttl = readTtl(reader, flags)
      const path = reader.string()
      const value = reader.string()
      return { kind: 'update', path, value, ttl, refresh: (flags & FLAG_2) !== 0 }
    }
    case Code.compareAndSwap: {
      const flags = reader.u8()
      const ttl = readTtl(reader, flags)
      const path = reader.string()
      const value = reader.string()
      const prevIndex = readIndex(reader)
      const prevValue = reader.string()
      return { kind: 'compareAndSwap', path, value, ttl, refresh: (flags & FLAG_2) !== 0, prevIndex, prevValue }
    }
    case Code.delete: {
      const flags = reader.u8()
      return { kind: 'delete', path: reader.string(), dir: (flags & FLAG_1) !== 0, recursive: (flags & FLAG_2) !== 0 }
    }
    case Code.compareAndDelete: {
      const path = reader.string()
      const prevIndex = readIndex(reader)
      return { kind: 'compareAndDelete', path, prevIndex, prevValue: reader.string() }
    }
    case Code.expire:
      return { kind: 'expire', term: reader.f64() }
    case Code.putMember: {
      const [id, peerUrls, name, clientUrls] = JSON.parse(reader.string())
      return {
        kind: 'putMember',
        id,
        peerUrls: peerUrls ?? undefined,
        name: name ?? undefined,
        clientUrls: clientUrls ?? undefined,
      }
    }
    case Code.removeMember:
      return { kind: 'removeMember', id: reader.string() }
    case Code.auth: {
      const prevAuthIndex = reader.f64()
      const puts: AuthPut[] = []
      for (let left = reader.u32(); left > 0; left -= 1) {
        const kept = reader.u8() !== 0
        const key = reader.string()
        puts.push({ key, value: kept ? reader.string() : undefined })
      }
      return { kind: 'auth', prevAuthIndex, puts }
    }
    case Code.advanceIndex:
      return { kind: 'advanceIndex', to: reader.f64() }
    case Code.skipIndex:
      return { kind: 'skipIndex', to: reader.f64() }
    case Code.raiseLevel:
      return { kind: 'raiseLevel', to: reader.u32() }
    case Code.transaction:
      return readTransaction(reader)
    default:
      return undefined
  }
}

function readTransaction(reader: ByteReader): TransactionCommand | undefined {
  const note = reader.string()
  const conditions: KeyCondition[] = []
  for (let left = reader.u32(); left > 0; left -= 1) {
    const given = reader.u8()
    conditions.push({
      path: reader.string(),
      prevExist: (given & Given.prevExist) !== 0,
      prevIndex: (given & Given.prevIndex) === 0 ? undefined : reader.f64(),
      prevValue: (given & Given.prevValue) === 0 ? undefined : reader.string(),
      unchangedSince: (given & Given.unchangedSince) === 0 ? undefined : reader.f64(),
    })
  }
  const changes: TransactionChange[] = []
  for (let left = reader.u32(); left > 0; left -= 1) {
    const change = read(reader, reader.u8())
    if (change === undefined || !('path' in change)) return undefined
    changes.push(change)
  }
  return { kind: 'transaction', conditions, changes, note }
}

function writeFlags(flag1: boolean, flag2: boolean, ttl: Ttl | undefined): void {
  writer.u8((flag1 ? FLAG_1 : 0) | (flag2 ? FLAG_2 : 0) | (ttl === undefined ? 0 : HAS_TTL))
  if (ttl === undefined) return
  writer.f64(ttl.ms)
  writer.f64(ttl.expirationMs)
}

function readTtl(reader: ByteReader, flags: number): Ttl | undefined {
  return (flags & HAS_TTL) === 0 ? undefined : { ms: reader.f64(), expirationMs: reader.f64() }
}

function readIndex(reader: ByteReader): PrevIndex {
  const index = reader.u64()
  return index <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(index) : index
}
