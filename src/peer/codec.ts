/**
 * Encodes Raft messages as frames, and decodes and validates received frames. `entry-section.ts` encodes the entries.
 *
 * A frame is `u32 length of the rest · u32 length of the envelope · envelope · sections`. The envelope is msgpack: an array of messages,
 * each an array `[kind, term, …]`. A section holds the entries of one append or propose message. Those messages end with the `origins,
 * count, bytes` of their section, and the sections follow in the same order. `from` and `to` are not sent. They come from the handshake, so
 * that no member can impersonate another.
 */

import assert from 'node:assert'
import { Packr, RESERVE_START_SPACE } from 'msgpackr'
import { unpooled } from '../platform/unpooled.ts'
import type { InstallSnapshot, Message } from '../raft/message.ts'
import type { Entry, MemberId, Proposal, SnapshotMeta } from '../raft/types.ts'
import { memberId } from '../raft/types.ts'
import { decodeEntries, decodeProposals, type EntrySection, encodeSection } from './entry-section.ts'
import { BadMessageError } from './errors.ts'
import { FRAME_PREFIX_BYTES } from './frame.ts'

/** The wire number of each message kind. Never reuse a number. */
const WireKind = {
  preVote: 1,
  preVoteReply: 2,
  vote: 3,
  voteReply: 4,
  append: 5,
  appendReply: 6,
  heartbeat: 7,
  heartbeatReply: 8,
  installSnapshot: 9,
  propose: 10,
  readIndex: 11,
  readIndexReply: 12,
  timeoutNow: 13,
} as const

const ENVELOPE_PREFIX_BYTES = 4
const PREFIX_BYTES = FRAME_PREFIX_BYTES + ENVELOPE_PREFIX_BYTES
const MEMBERS_MAX = 10_000
/** From this protocol version on, a heartbeat ends with `replicatedIndex`. */
const REPLICATED_INDEX_PROTOCOL = 4

const packr = new Packr({ useRecords: false })

/** An encoded frame, as buffers in write order. Sections are shared with the frames for other peers. */
export interface Frame {
  readonly parts: readonly Buffer[]
  readonly bytes: number
  /** How many of its messages are appends. */
  readonly appends: number
}

/**
 * Encodes the messages of one replica iteration.
 *
 * A leader sends the same entries to each follower, so encoded sections are cached until `clearCache()`. Two lists are equal if they have
 * the same length and the same first and last objects, because the entries of one log are contiguous and immutable.
 */
export class FrameEncoder {
  readonly #items: (readonly (Entry | Proposal)[])[] = []
  readonly #sections: EntrySection[] = []

  /**
   * Encodes messages for one peer. They must not include an `installSnapshot`, which has its own stream.
   *
   * @param protocol The newest version that the peer is known to speak.
   */
  encode(messages: readonly Message[], protocol = REPLICATED_INDEX_PROTOCOL): Frame {
    const envelope: unknown[] = []
    const parts: Buffer[] = []
    let bytes = 0
    let appends = 0
    parts.push(EMPTY)
    for (const message of messages) {
      if (message.kind === 'append') {
        const section = this.#section(message.entries)
        if (section.count > 0) parts.push(section.bytes)
        bytes += section.bytes.length
        appends++
        envelope.push([
          WireKind.append,
          message.term,
          message.prevIndex,
          message.prevTerm,
          message.commitIndex,
          section.origins,
          section.count,
          section.bytes.length,
        ])
      } else if (message.kind === 'propose') {
        const section = this.#section(message.proposals)
        if (section.count > 0) parts.push(section.bytes)
        bytes += section.bytes.length
        envelope.push([WireKind.propose, message.term, section.origins, section.count, section.bytes.length])
      } else {
        envelope.push(toWire(message, protocol))
      }
    }
    const header = packr.pack(envelope, RESERVE_START_SPACE | PREFIX_BYTES)
    bytes += header.length
    header.writeUInt32LE(bytes - FRAME_PREFIX_BYTES, 0)
    header.writeUInt32LE(header.length - PREFIX_BYTES, FRAME_PREFIX_BYTES)
    parts[0] = header
    return { parts, bytes, appends }
  }

  /** Releases the cached sections. Call it after all frames of an iteration are encoded. */
  clearCache(): void {
    this.#items.length = 0
    this.#sections.length = 0
  }

  #section(items: readonly (Entry | Proposal)[]): EntrySection {
    if (items.length === 0) return NO_ENTRIES
    for (let i = 0; i < this.#items.length; i++) {
      const cached = this.#items[i]
      if (
        cached !== undefined &&
        cached.length === items.length &&
        cached[0] === items[0] &&
        cached[cached.length - 1] === items[items.length - 1]
      ) {
        return this.#sections[i] as EntrySection
      }
    }
    const section = encodeSection(items)
    this.#items.push(items)
    this.#sections.push(section)
    return section
  }
}

const EMPTY = Buffer.alloc(0)
const NO_ENTRIES: EntrySection = { count: 0, origins: [], bytes: EMPTY }

type MessageWithoutEntries = Exclude<Message, { kind: 'append' } | { kind: 'propose' }>

function toWire(message: MessageWithoutEntries, protocol: number): unknown[] {
  switch (message.kind) {
    case 'preVote':
      return [WireKind.preVote, message.term, message.lastIndex, message.lastTerm]
    case 'preVoteReply':
      return [WireKind.preVoteReply, message.term, message.granted]
    case 'vote':
      return [WireKind.vote, message.term, message.lastIndex, message.lastTerm, message.transfer]
    case 'voteReply':
      return [WireKind.voteReply, message.term, message.granted]
    case 'appendReply':
      return [
        WireKind.appendReply,
        message.term,
        message.rejected,
        message.matchIndex,
        message.hintIndex,
        message.hintTerm,
      ]
    case 'heartbeat': {
      const fields = [WireKind.heartbeat, message.term, message.commitIndex, message.readRound, message.stampMs]
      if (protocol >= REPLICATED_INDEX_PROTOCOL) fields.push(message.replicatedIndex)
      return fields
    }
    case 'heartbeatReply':
      return [WireKind.heartbeatReply, message.term, message.readRound]
    case 'readIndex':
      return [WireKind.readIndex, message.term, message.round]
    case 'readIndexReply':
      return [WireKind.readIndexReply, message.term, message.round, message.index]
    case 'timeoutNow':
      return [WireKind.timeoutNow, message.term]
    case 'installSnapshot':
      return assert.fail('an installSnapshot travels with its rows, not on the message stream')
  }
}

/**
 * Decodes the content of one frame (without its length) into messages from `from` to `to`.
 *
 * Throws a BadMessageError at the first field that `raft/message.ts` does not allow. Data of entries are views of
 * `content`, which must not be written to afterwards.
 */
export function decodeFrame(content: Buffer, from: MemberId, to: MemberId): Message[] {
  if (content.length < ENVELOPE_PREFIX_BYTES) {
    throw new BadMessageError('frame', `${content.length} bytes`, `${ENVELOPE_PREFIX_BYTES} bytes or more`)
  }
  const envelopeEnd = ENVELOPE_PREFIX_BYTES + content.readUInt32LE(0)
  if (envelopeEnd > content.length) {
    throw new BadMessageError('envelope', `${envelopeEnd} bytes`, `at most ${content.length} bytes`)
  }
  const envelope = unpack(content.subarray(ENVELOPE_PREFIX_BYTES, envelopeEnd))
  if (!Array.isArray(envelope)) throw new BadMessageError('envelope', envelope, 'an array of messages')
  const reader = new FrameReader(content, envelopeEnd, from, to)
  const messages: Message[] = []
  for (const fields of envelope as unknown[]) {
    if (!Array.isArray(fields)) throw new BadMessageError('message', fields, 'an array of fields')
    messages.push(reader.message(fields))
  }
  reader.end()
  return messages
}

/** Encodes the message that opens a snapshot stream. */
export function encodeInstallSnapshot(message: InstallSnapshot): Buffer {
  const { index, term, stampMs, membership } = message.snapshot
  return packr.pack([
    WireKind.installSnapshot,
    message.term,
    index,
    term,
    stampMs,
    membership.voters,
    membership.learners,
  ]) as Buffer
}

/** Decodes and checks the message that opens a snapshot stream. Throws a BadMessageError. */
export function decodeInstallSnapshot(bytes: Buffer, from: MemberId, to: MemberId): InstallSnapshot {
  const fields = unpack(bytes)
  if (!Array.isArray(fields)) throw new BadMessageError('message', fields, 'an array of fields')
  if (fields[0] !== WireKind.installSnapshot)
    throw new BadMessageError('kind', fields[0], `${WireKind.installSnapshot}`)
  checkFieldCount(fields, 7, 'installSnapshot')
  const term = readUint(fields[1], 'installSnapshot.term')
  const snapshot: SnapshotMeta = {
    index: readUint(fields[2], 'installSnapshot.index'),
    term: readUint(fields[3], 'installSnapshot.snapshotTerm'),
    stampMs: readUint(fields[4], 'installSnapshot.stampMs'),
    membership: {
      voters: readMemberIds(fields[5], 'installSnapshot.voters', MEMBERS_MAX),
      learners: readMemberIds(fields[6], 'installSnapshot.learners', MEMBERS_MAX),
    },
  }
  if (snapshot.term > term) {
    throw new BadMessageError('installSnapshot.snapshotTerm', snapshot.term, `at most the sender's term ${term}`)
  }
  const { voters, learners } = snapshot.membership
  for (const id of learners) {
    if (voters.includes(id)) throw new BadMessageError('installSnapshot.learners', id, 'no member that also votes')
  }
  return { kind: 'installSnapshot', from, to, term, snapshot }
}

/** Converts the arrays of one envelope into messages, and consumes the sections that they refer to. */
class FrameReader {
  readonly #content: Buffer
  readonly #from: MemberId
  readonly #to: MemberId
  #at: number

  constructor(content: Buffer, sectionsStart: number, from: MemberId, to: MemberId) {
    this.#content = content
    this.#at = sectionsStart
    this.#from = from
    this.#to = to
  }

  message(fields: readonly unknown[]): Message {
    const from = this.#from
    const to = this.#to
    const term = readUint(fields[1], 'term')
    switch (fields[0]) {
      case WireKind.preVote: {
        checkFieldCount(fields, 4, 'preVote')
        const lastIndex = readUint(fields[2], 'preVote.lastIndex')
        return {
          kind: 'preVote',
          from,
          to,
          term,
          lastIndex,
          lastTerm: readUintUpTo(fields[3], term, 'preVote.lastTerm'),
        }
      }
      case WireKind.preVoteReply:
        checkFieldCount(fields, 3, 'preVoteReply')
        return { kind: 'preVoteReply', from, to, term, granted: readBoolean(fields[2], 'preVoteReply.granted') }
      case WireKind.vote: {
        checkFieldCount(fields, 5, 'vote')
        const lastIndex = readUint(fields[2], 'vote.lastIndex')
        const lastTerm = readUintUpTo(fields[3], term, 'vote.lastTerm')
        return { kind: 'vote', from, to, term, lastIndex, lastTerm, transfer: readBoolean(fields[4], 'vote.transfer') }
      }
      case WireKind.voteReply:
        checkFieldCount(fields, 3, 'voteReply')
        return { kind: 'voteReply', from, to, term, granted: readBoolean(fields[2], 'voteReply.granted') }
      case WireKind.append: {
        checkFieldCount(fields, 8, 'append')
        const prevIndex = readUint(fields[2], 'append.prevIndex')
        const prevTerm = readUintUpTo(fields[3], prevIndex === 0 ? 0 : term, 'append.prevTerm')
        const commitIndex = readUint(fields[4], 'append.commitIndex')
        const entries = this.#entries(fields, prevIndex, prevTerm, term)
        return { kind: 'append', from, to, term, prevIndex, prevTerm, entries, commitIndex }
      }
      case WireKind.appendReply: {
        checkFieldCount(fields, 6, 'appendReply')
        const rejected = readBoolean(fields[2], 'appendReply.rejected')
        const matchIndex = readUint(fields[3], 'appendReply.matchIndex')
        const hintIndex = readUintUpTo(fields[4], rejected ? Number.MAX_SAFE_INTEGER : 0, 'appendReply.hintIndex')
        const hintTerm = readUintUpTo(fields[5], rejected ? Number.MAX_SAFE_INTEGER : 0, 'appendReply.hintTerm')
        return { kind: 'appendReply', from, to, term, rejected, matchIndex, hintIndex, hintTerm }
      }
      case WireKind.heartbeat: {
        if (fields.length !== 5) checkFieldCount(fields, 6, 'heartbeat')
        const commitIndex = readUint(fields[2], 'heartbeat.commitIndex')
        const readRound = readUint(fields[3], 'heartbeat.readRound')
        const stampMs = readUint(fields[4], 'heartbeat.stampMs')
        const replicatedIndex = fields.length === 5 ? 0 : readUint(fields[5], 'heartbeat.replicatedIndex')
        return { kind: 'heartbeat', from, to, term, commitIndex, readRound, stampMs, replicatedIndex }
      }
      case WireKind.heartbeatReply:
        checkFieldCount(fields, 3, 'heartbeatReply')
        return { kind: 'heartbeatReply', from, to, term, readRound: readUint(fields[2], 'heartbeatReply.readRound') }
      case WireKind.propose: {
        checkFieldCount(fields, 5, 'propose')
        const items = readUint(fields[3], 'propose.count')
        const origins = readMemberIds(fields[2], 'propose.origins', items)
        const proposals = decodeProposals(this.#section(fields[4], 'propose.bytes'), items, origins)
        return { kind: 'propose', from, to, term, proposals }
      }
      case WireKind.readIndex:
        checkFieldCount(fields, 3, 'readIndex')
        return { kind: 'readIndex', from, to, term, round: readUint(fields[2], 'readIndex.round') }
      case WireKind.readIndexReply: {
        checkFieldCount(fields, 4, 'readIndexReply')
        const round = readUint(fields[2], 'readIndexReply.round')
        return { kind: 'readIndexReply', from, to, term, round, index: readUint(fields[3], 'readIndexReply.index') }
      }
      case WireKind.timeoutNow:
        checkFieldCount(fields, 2, 'timeoutNow')
        return { kind: 'timeoutNow', from, to, term }
      default:
        throw new BadMessageError('kind', fields[0], 'a kind that may travel on the message stream')
    }
  }

  /** Checks that the envelope accounts for every byte of the frame. */
  end(): void {
    if (this.#at !== this.#content.length) {
      throw new BadMessageError('frame', `${this.#content.length} bytes`, `${this.#at} bytes, as the envelope says`)
    }
  }

  #entries(fields: readonly unknown[], prevIndex: number, prevTerm: number, term: number): readonly Entry[] {
    const items = readUint(fields[6], 'append.count')
    const origins = readMemberIds(fields[5], 'append.origins', items)
    return decodeEntries(this.#section(fields[7], 'append.bytes'), items, origins, prevIndex, prevTerm, term)
  }

  #section(bytes: unknown, field: string): Buffer {
    const length = readUintUpTo(bytes, this.#content.length - this.#at, field)
    const start = this.#at
    this.#at += length
    // The log retains this buffer and counts only these bytes, so it must not keep a larger buffer alive.
    return unpooled(this.#content.subarray(start, this.#at))
  }
}

function unpack(bytes: Buffer): unknown {
  try {
    return packr.unpack(bytes)
  } catch (error) {
    throw new BadMessageError('envelope', error instanceof Error ? error.message : error, 'one value of msgpack')
  }
}

function checkFieldCount(fields: readonly unknown[], expected: number, name: string): void {
  if (fields.length !== expected) throw new BadMessageError(name, `${fields.length} fields`, `${expected} fields`)
}

function readUint(value: unknown, field: string): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) {
    throw new BadMessageError(field, value, 'a safe integer, 0 or more')
  }
  return value
}

function readUintUpTo(value: unknown, max: number, field: string): number {
  const checked = readUint(value, field)
  if (checked > max) throw new BadMessageError(field, value, `at most ${max}`)
  return checked
}

function readBoolean(value: unknown, field: string): boolean {
  if (typeof value !== 'boolean') throw new BadMessageError(field, value, 'true or false')
  return value
}

function readMemberIds(value: unknown, field: string, countMax: number): MemberId[] {
  if (!Array.isArray(value)) throw new BadMessageError(field, value, 'an array of member ids')
  if (value.length > countMax) throw new BadMessageError(field, `${value.length} ids`, `at most ${countMax} ids`)
  for (const id of value as unknown[]) {
    if (typeof id !== 'string') throw new BadMessageError(field, id, 'a member id')
    try {
      memberId(id)
    } catch {
      throw new BadMessageError(field, id, 'a member id')
    }
  }
  return value as MemberId[]
}
