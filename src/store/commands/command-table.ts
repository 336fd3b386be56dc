/** The code, feature level, encoding and growth estimate of every kind of command. A missing kind or field is a compile error. */

import type { Keyspace } from '../tree/keyspace.ts'
import type { Command, CommandOf } from './command.ts'
import {
  ADVANCE_INDEX,
  AUTH,
  COMPARE_AND_DELETE,
  COMPARE_AND_SWAP,
  CREATE,
  DELETE,
  type Encoding,
  EXPIRE,
  msgpackEncoding,
  PUT_MEMBER,
  RAISE_LEVEL,
  REMOVE_MEMBER,
  RENEW,
  SET,
  SKIP_INDEX,
  transactionEncoding,
  UPDATE,
} from './encodings.ts'
import { FeatureLevel } from './feature-level.ts'
import type { Growth } from './growth.ts'
import { AUTH_GROWTH, KEY_GROWTH, NO_GROWTH, TRANSACTION_GROWTH } from './growth.ts'

interface CommandSpec<K extends Command['kind']> {
  /** Stored on disk and sent between members. Never reuse a code. */
  readonly code: number
  /** The command is proposed only once the cluster has this feature level. A new kind needs a level that no release has. */
  readonly level: (typeof FeatureLevel)[keyof typeof FeatureLevel]
  readonly encoding: Encoding<K>
  readonly growth: Growth<CommandOf<K>>
  /**
   * The command carries no fence, the check that its authorization is still valid (`fence.ts`), because no client sends it or it has a
   * stricter condition of its own. Never change this for a released kind.
   */
  readonly isUnfenced?: true
}

/** The encoding of a command of any kind: its code, then its fields. */
export const ANY_COMMAND: Encoding<Command['kind']> = {
  write(writer, command) {
    const { code, encoding } = specOf(command)
    writer.u8(code)
    encoding.write(writer, command)
  },
  read: (reader) => BY_CODE.get(reader.u8())?.read(reader),
}

export const COMMANDS: { readonly [K in Command['kind']]: CommandSpec<K> } = {
  set: { code: 1, level: FeatureLevel.first, encoding: SET, growth: KEY_GROWTH },
  create: { code: 2, level: FeatureLevel.first, encoding: CREATE, growth: KEY_GROWTH },
  update: { code: 3, level: FeatureLevel.first, encoding: UPDATE, growth: KEY_GROWTH },
  compareAndSwap: { code: 4, level: FeatureLevel.first, encoding: COMPARE_AND_SWAP, growth: KEY_GROWTH },
  delete: { code: 5, level: FeatureLevel.first, encoding: DELETE, growth: NO_GROWTH },
  compareAndDelete: { code: 6, level: FeatureLevel.first, encoding: COMPARE_AND_DELETE, growth: NO_GROWTH },
  expire: { code: 7, level: FeatureLevel.first, encoding: EXPIRE, growth: NO_GROWTH, isUnfenced: true },
  putMember: { code: 8, level: FeatureLevel.first, encoding: PUT_MEMBER, growth: NO_GROWTH, isUnfenced: true },
  removeMember: { code: 9, level: FeatureLevel.first, encoding: REMOVE_MEMBER, growth: NO_GROWTH, isUnfenced: true },
  auth: { code: 10, level: FeatureLevel.first, encoding: AUTH, growth: AUTH_GROWTH, isUnfenced: true },
  advanceIndex: { code: 11, level: FeatureLevel.first, encoding: ADVANCE_INDEX, growth: NO_GROWTH },
  // Proposed only when every member has agreed to the new level in its handshake.
  raiseLevel: { code: 12, level: FeatureLevel.first, encoding: RAISE_LEVEL, growth: NO_GROWTH, isUnfenced: true },
  transaction: {
    code: 13,
    level: FeatureLevel.transactions,
    encoding: transactionEncoding(ANY_COMMAND),
    growth: TRANSACTION_GROWTH,
  },
  skipIndex: { code: 14, level: FeatureLevel.transactions, encoding: SKIP_INDEX, growth: NO_GROWTH },
  access: {
    code: 15,
    level: FeatureLevel.access,
    encoding: msgpackEncoding('access'),
    growth: AUTH_GROWTH,
    isUnfenced: true,
  },
  purge: { code: 16, level: FeatureLevel.access, encoding: msgpackEncoding('purge'), growth: NO_GROWTH },
  renew: { code: 17, level: FeatureLevel.access, encoding: RENEW, growth: NO_GROWTH },
}

const BY_CODE = new Map(Object.values(COMMANDS).map(({ code, encoding }) => [code, encoding]))

export function usesFence(command: Command): boolean {
  return specOf(command).isUnfenced !== true
}

export function growsStore(command: Command, tree: Pick<Keyspace, 'find' | 'walk'>): boolean {
  return specOf(command).growth.grows(command, tree)
}

export function addedBytes(command: Command, tree: Pick<Keyspace, 'walk'>): number {
  return specOf(command).growth.addedBytes(command, tree)
}

function specOf({ kind }: Command): CommandSpec<Command['kind']> {
  return COMMANDS[kind] as CommandSpec<Command['kind']>
}
