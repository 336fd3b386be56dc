/**
 * The bytes of a command, as they stand in the log.
 *
 * Owns: the version, the byline and the fences. Leaves to others: each kind (`command-table.ts`), checksums and entries (raft).
 *
 * `<version u8> <code u8> <fields…>`. Version 2 has a byline behind the fields, and 1 has none. Versions 3 and 4 are 1 and 2 with a fence at
 * the end, or one for each renewal. A new code needs no new version. A command
 * that this release does not know must end the process, for skipping it would make this member differ from the others (`level.ts`).
 */

import { ByteReader, ByteWriter } from '../bytes.ts'
import { StoreError } from '../errors.ts'
import type { Command, Fence } from './command.ts'
import { COMMANDS, isFenced, WITH_CODE } from './command-table.ts'
import { readFence, writeFence } from './fence.ts'
import { Level } from './level.ts'

const Version = { plain: 1, withByline: 2, withFence: 3, withBoth: 4 } as const

const writer = new ByteWriter()

/**
 * Encodes a command. The bytes are never changed afterwards.
 *
 * @param level Of the cluster. Below `Level.fences` fences are left out. From there on, a missing one is written as unconditional.
 */
export function encodeCommand(command: Command, level: number = Level.first): Uint8Array {
  // The last command may have been refused halfway.
  if (writer.length > 0) writer.finish()
  const { by } = command
  const hasFence = level >= Level.fences && isFenced(command)
  if (hasFence) writer.u8(by === undefined ? Version.withFence : Version.withBoth)
  else writer.u8(by === undefined ? Version.plain : Version.withByline)
  WITH_CODE.write(writer, command)
  if (by !== undefined) {
    writer.f64(by.timeMs)
    writer.string(by.author)
  }
  if (hasFence) for (const { fence } of fencedPartsOf(command)) writeFence(writer, fence)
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
  const command = version >= Version.plain && version <= Version.withBoth ? WITH_CODE.read(reader) : undefined
  if (command === undefined) {
    throw new StoreError(
      'MUSTER_COMMAND_UNKNOWN',
      `cannot apply command ${bytes[1]} of version ${version}: this data needs a newer muster`,
    )
  }
  if (version === Version.withByline || version === Version.withBoth)
    Object.assign(command, { by: { timeMs: reader.f64(), author: reader.string() } })
  if (version >= Version.withFence) for (const part of fencedPartsOf(command)) part.fence = readFence(reader)
  reader.end()
  return command
}

function fencedPartsOf(command: Command): readonly { fence?: Fence | undefined }[] {
  return command.kind === 'renew' ? command.renewals : [command]
}

/** Without decoding it. */
export function isOfKind(bytes: Uint8Array, kind: Command['kind']): boolean {
  return bytes[1] === COMMANDS[kind].code
}
