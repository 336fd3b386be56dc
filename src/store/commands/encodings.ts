/** The binary encoding of each kind of command. A released encoding must never change. */

import assert from 'node:assert'
import { Packr } from 'msgpackr'
import { ADVANCED_INDEX_MAX } from '../../api.ts'
import type { ByteReader, ByteWriter } from '../bytes.ts'
import type {
  AuthPut,
  Command,
  CommandOf,
  KeyCondition,
  PrevIndex,
  Renewal,
  TransactionChange,
  TransactionCommand,
  Ttl,
} from './command.ts'
import { AUTH_PUTS_MAX } from './command.ts'

export interface Encoding<K extends Command['kind']> {
  write(writer: ByteWriter, command: CommandOf<K>): void
  /** Returns undefined if the command has a part that only a newer release knows. */
  read(reader: ByteReader): CommandOf<K> | undefined
}

/** An entry has to be readable by itself, so nothing is shared between entries. */
const packr = new Packr({ useRecords: false, copyBuffers: true })

/** Encodes the fields by name, as MessagePack. Use it for every new kind that is not on the hot path. */
export function msgpackEncoding<K extends Command['kind']>(kind: K): Encoding<K> {
  return {
    write(writer, { kind: _kind, by: _by, fence: _fence, ...fields }: Command) {
      const bytes = packr.pack(fields)
      writer.u32(bytes.length)
      writer.bytes(bytes)
    },
    read: (reader) => ({ ...packr.unpack(reader.bytes(reader.u32())), kind }),
  }
}

const FLAG_1 = 1
const FLAG_2 = 2
const HAS_TTL = 4

const ConditionFlag = { prevExist: 1, prevIndex: 2, prevValue: 4, unchangedSince: 8 } as const

export const SET: Encoding<'set'> = {
  write(writer, command) {
    writeFlags(writer, command.dir, command.refresh, command.ttl)
    writer.string(command.path)
    writer.string(command.value)
  },
  read(reader) {
    const flags = reader.u8()
    const ttl = readTtl(reader, flags)
    const path = reader.string()
    const value = reader.string()
    return { kind: 'set', path, value, dir: (flags & FLAG_1) !== 0, ttl, refresh: (flags & FLAG_2) !== 0 }
  },
}

export const CREATE: Encoding<'create'> = {
  write(writer, command) {
    writeFlags(writer, command.dir, command.inOrder, command.ttl)
    writer.string(command.path)
    writer.string(command.value)
  },
  read(reader) {
    const flags = reader.u8()
    const ttl = readTtl(reader, flags)
    const path = reader.string()
    const value = reader.string()
    return { kind: 'create', path, value, dir: (flags & FLAG_1) !== 0, ttl, inOrder: (flags & FLAG_2) !== 0 }
  },
}

export const UPDATE: Encoding<'update'> = {
  write(writer, command) {
    writeFlags(writer, false, command.refresh, command.ttl)
    writer.string(command.path)
    writer.string(command.value)
  },
  read(reader) {
    const flags = reader.u8()
    const ttl = readTtl(reader, flags)
    const path = reader.string()
    const value = reader.string()
    return { kind: 'update', path, value, ttl, refresh: (flags & FLAG_2) !== 0 }
  },
}

export const COMPARE_AND_SWAP: Encoding<'compareAndSwap'> = {
  write(writer, command) {
    writeFlags(writer, false, command.refresh, command.ttl)
    writer.string(command.path)
    writer.string(command.value)
    writer.u64(command.prevIndex)
    writer.string(command.prevValue)
  },
  read(reader) {
    const flags = reader.u8()
    const ttl = readTtl(reader, flags)
    const path = reader.string()
    const value = reader.string()
    const prevIndex = readIndex(reader)
    const prevValue = reader.string()
    return { kind: 'compareAndSwap', path, value, ttl, refresh: (flags & FLAG_2) !== 0, prevIndex, prevValue }
  },
}

export const RENEW: Encoding<'renew'> = {
  write(writer, { renewals }) {
    writer.u32(renewals.length)
    for (const { ttl, paths } of renewals) {
      writer.f64(ttl.ms)
      writer.f64(ttl.expirationMs)
      writer.u32(paths.length)
      for (const path of paths) writer.string(path)
    }
  },
  read(reader) {
    const renewals: Renewal[] = []
    for (let count = reader.u32(); count > 0; count -= 1) {
      const ttl = { ms: reader.f64(), expirationMs: reader.f64() }
      const paths: string[] = []
      for (let left = reader.u32(); left > 0; left -= 1) paths.push(reader.string())
      // `command-codec.ts` decodes the fence (the authorization check) later. Setting a field that already exists is cheaper.
      renewals.push({ ttl, paths, fence: undefined })
    }
    return { kind: 'renew', renewals }
  },
}

export const DELETE: Encoding<'delete'> = {
  write(writer, command) {
    writeFlags(writer, command.dir, command.recursive, undefined)
    writer.string(command.path)
  },
  read(reader) {
    const flags = reader.u8()
    return { kind: 'delete', path: reader.string(), dir: (flags & FLAG_1) !== 0, recursive: (flags & FLAG_2) !== 0 }
  },
}

export const COMPARE_AND_DELETE: Encoding<'compareAndDelete'> = {
  write(writer, command) {
    writer.string(command.path)
    writer.u64(command.prevIndex)
    writer.string(command.prevValue)
  },
  read(reader) {
    const path = reader.string()
    const prevIndex = readIndex(reader)
    return { kind: 'compareAndDelete', path, prevIndex, prevValue: reader.string() }
  },
}

export const EXPIRE: Encoding<'expire'> = {
  write: (writer, command) => writer.f64(command.term),
  read: (reader) => ({ kind: 'expire', term: reader.f64() }),
}

export const PUT_MEMBER: Encoding<'putMember'> = {
  write(writer, command) {
    writer.string(
      JSON.stringify([command.id, command.peerUrls ?? null, command.name ?? null, command.clientUrls ?? null]),
    )
  },
  read(reader) {
    const [id, peerUrls, name, clientUrls] = JSON.parse(reader.string())
    return {
      kind: 'putMember',
      id,
      peerUrls: peerUrls ?? undefined,
      name: name ?? undefined,
      clientUrls: clientUrls ?? undefined,
    }
  },
}

export const REMOVE_MEMBER: Encoding<'removeMember'> = {
  write: (writer, command) => writer.string(command.id),
  read: (reader) => ({ kind: 'removeMember', id: reader.string() }),
}

export const AUTH: Encoding<'auth'> = {
  write(writer, command) {
    assert(command.puts.length <= AUTH_PUTS_MAX, 'an auth command must have at most AUTH_PUTS_MAX puts')
    writer.f64(command.prevAuthIndex)
    writer.u32(command.puts.length)
    for (const { key, value } of command.puts) {
      writer.u8(value === undefined ? 0 : 1)
      writer.string(key)
      if (value !== undefined) writer.string(value)
    }
  },
  read(reader) {
    const prevAuthIndex = reader.f64()
    const puts: AuthPut[] = []
    for (let left = reader.u32(); left > 0; left -= 1) {
      const hasValue = reader.u8() !== 0
      const key = reader.string()
      puts.push({ key, value: hasValue ? reader.string() : undefined })
    }
    return { kind: 'auth', prevAuthIndex, puts }
  },
}

export const RAISE_LEVEL: Encoding<'raiseLevel'> = {
  write: (writer, command) => writer.u32(command.to),
  read: (reader) => ({ kind: 'raiseLevel', to: reader.u32() }),
}

export const ADVANCE_INDEX: Encoding<'advanceIndex'> = {
  write: writeIndex,
  read: (reader) => ({ kind: 'advanceIndex', to: reader.f64() }),
}
export const SKIP_INDEX: Encoding<'skipIndex'> = {
  write: writeIndex,
  read: (reader) => ({ kind: 'skipIndex', to: reader.f64() }),
}

function writeIndex(writer: ByteWriter, { to }: { readonly to: number }): void {
  assert(Number.isSafeInteger(to) && to >= 0, 'an index is a whole number')
  assert(to <= ADVANCED_INDEX_MAX, 'the target store index must not exceed ADVANCED_INDEX_MAX')
  writer.f64(to)
}

type AnyEncoding = Encoding<Command['kind']>

/** @param nested The encoding of the transaction's changes, each with its code. */
export function transactionEncoding(nested: AnyEncoding): Encoding<'transaction'> {
  return {
    write: (writer, command) => writeTransaction(writer, command, nested),
    read: (reader) => readTransaction(reader, nested),
  }
}

function writeTransaction(
  writer: ByteWriter,
  { conditions, changes, note }: TransactionCommand,
  nested: AnyEncoding,
): void {
  writer.string(note)
  writer.u32(conditions.length)
  for (const { path, prevExist, prevIndex, prevValue, unchangedSince } of conditions) {
    writer.u8(
      (prevExist ? ConditionFlag.prevExist : 0) |
        (prevIndex === undefined ? 0 : ConditionFlag.prevIndex) |
        (prevValue === undefined ? 0 : ConditionFlag.prevValue) |
        (unchangedSince === undefined ? 0 : ConditionFlag.unchangedSince),
    )
    writer.string(path)
    if (prevIndex !== undefined) writer.f64(prevIndex)
    if (prevValue !== undefined) writer.string(prevValue)
    if (unchangedSince !== undefined) writer.f64(unchangedSince)
  }
  assert(changes.length > 0, 'a transaction must have at least one change')
  writer.u32(changes.length)
  for (const change of changes) {
    assert(change.kind !== 'create' || !change.inOrder, 'a transaction must not create an in-order key')
    nested.write(writer, change)
  }
}

function readTransaction(reader: ByteReader, nested: AnyEncoding): TransactionCommand | undefined {
  const note = reader.string()
  const conditions: KeyCondition[] = []
  for (let left = reader.u32(); left > 0; left -= 1) {
    const flags = reader.u8()
    conditions.push({
      path: reader.string(),
      prevExist: (flags & ConditionFlag.prevExist) !== 0,
      prevIndex: (flags & ConditionFlag.prevIndex) === 0 ? undefined : reader.f64(),
      prevValue: (flags & ConditionFlag.prevValue) === 0 ? undefined : reader.string(),
      unchangedSince: (flags & ConditionFlag.unchangedSince) === 0 ? undefined : reader.f64(),
    })
  }
  const changes: TransactionChange[] = []
  for (let left = reader.u32(); left > 0; left -= 1) {
    const change = nested.read(reader)
    if (change === undefined || !('path' in change)) return undefined
    changes.push(change)
  }
  return { kind: 'transaction', conditions, changes, note }
}

function writeFlags(writer: ByteWriter, flag1: boolean, flag2: boolean, ttl: Ttl | undefined): void {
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
