/**
 * Encodes and decodes commands for the log. The fields of each kind are in `command-table.ts`.
 *
 * The layout is `<version u8> <code u8> <fields…>`. Version 2 adds the time and author (`by`) after the fields. Versions 3 and 4 are 1 and
 * 2 with a fence at the end, or one for each renewal. A fence names the auth records that authorized the write (`fence.ts`). A new code
 * needs no new version.
 *
 * A command that this release does not know must end the process, because skipping it would make this member diverge (`feature-level.ts`).
 */

import { ByteReader, ByteWriter } from '../bytes.ts'
import { StoreError } from '../errors.ts'
import type { Command, Fence } from './command.ts'
import { ANY_COMMAND, COMMANDS, usesFence } from './command-table.ts'
import { FeatureLevel } from './feature-level.ts'
import { readFence, writeFence } from './fence.ts'

const Version = { plain: 1, withAuthorship: 2, withFence: 3, withBoth: 4 } as const

const writer = new ByteWriter()

/**
 * Encodes a command. The bytes are never changed afterwards.
 *
 * @param level The cluster's feature level. Below `FeatureLevel.fences`, fences are omitted. From there on, a missing fence is written as
 * unconditional.
 */
export function encodeCommand(command: Command, level: number = FeatureLevel.first): Uint8Array {
  // Discard the partial output of an earlier call that threw.
  if (writer.length > 0) writer.finish()
  const { by: authorship } = command
  const hasFence = level >= FeatureLevel.fences && usesFence(command)
  if (hasFence) writer.u8(authorship === undefined ? Version.withFence : Version.withBoth)
  else writer.u8(authorship === undefined ? Version.plain : Version.withAuthorship)
  ANY_COMMAND.write(writer, command)
  if (authorship !== undefined) {
    writer.f64(authorship.timeMs)
    writer.string(authorship.author)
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
  const command = version >= Version.plain && version <= Version.withBoth ? ANY_COMMAND.read(reader) : undefined
  if (command === undefined) {
    throw new StoreError(
      'MUSTER_COMMAND_UNKNOWN',
      `cannot apply command ${bytes[1]} of version ${version}: this data needs a newer muster`,
    )
  }
  if (version === Version.withAuthorship || version === Version.withBoth)
    Object.assign(command, { by: { timeMs: reader.f64(), author: reader.string() } })
  if (version >= Version.withFence) for (const part of fencedPartsOf(command)) part.fence = readFence(reader)
  reader.end()
  return command
}

function fencedPartsOf(command: Command): readonly { fence?: Fence | undefined }[] {
  return command.kind === 'renew' ? command.renewals : [command]
}

/** Checks the kind of an encoded command without decoding it. */
export function isOfKind(bytes: Uint8Array, kind: Command['kind']): boolean {
  return bytes[1] === COMMANDS[kind].code
}
