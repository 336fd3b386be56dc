/**
 * The bytes of a command, as they stand in the log.
 *
 * Owns: the version and the byline. Leaves to others: each kind (`command-table.ts`), checksums and entries (raft).
 *
 * `<version u8> <code u8> <fields…>`. Version 2 has a byline behind the fields, and 1 has none; a new code needs no new version. A command
 * that this release does not know must end the process, for skipping it would make this member differ from the others (`level.ts`).
 */

import { ByteReader, ByteWriter } from '../bytes.ts'
import { StoreError } from '../errors.ts'
import type { Command } from './command.ts'
import { COMMANDS, WITH_CODE } from './command-table.ts'

const Version = { plain: 1, withByline: 2 } as const

const writer = new ByteWriter()

/** Encodes a command. The bytes are never changed afterwards. */
export function encodeCommand(command: Command): Uint8Array {
  // The last command may have been refused halfway.
  if (writer.length > 0) writer.finish()
  const { by } = command
  writer.u8(by === undefined ? Version.plain : Version.withByline)
  WITH_CODE.write(writer, command)
  if (by !== undefined) {
    writer.f64(by.timeMs)
    writer.string(by.author)
  }
  return writer.finish()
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
  const command = version === Version.plain || version === Version.withByline ? WITH_CODE.read(reader) : undefined
  if (command === undefined) {
    throw new StoreError(
      'MUSTER_COMMAND_UNKNOWN',
      `cannot apply command ${bytes[1]} of version ${version}: this data needs a newer muster`,
    )
  }
  const by = version === Version.withByline ? { timeMs: reader.f64(), author: reader.string() } : undefined
  reader.end()
  return by === undefined ? command : Object.assign(command, { by })
}

/** Without decoding it. */
export function isOfKind(bytes: Uint8Array, kind: Command['kind']): boolean {
  return bytes[1] === COMMANDS[kind].code
}
