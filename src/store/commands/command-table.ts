/** Every kind of command, with all that the log has to know of it. A missing row or part does not compile. */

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
  PUT_MEMBER,
  packed,
  RAISE_LEVEL,
  REMOVE_MEMBER,
  RENEW,
  SET,
  SKIP_INDEX,
  transaction,
  UPDATE,
} from './encodings.ts'
import type { Growth } from './growth.ts'
import { AUTH_GROWTH, KEY_GROWTH, NO_GROWTH, TRANSACTION_GROWTH } from './growth.ts'
import { Level } from './level.ts'

interface Row<K extends Command['kind']> {
  /** On disk and between members. Never reuse one. */
  readonly code: number
  /** It is proposed only once the cluster has this level. A new kind needs a level that no release has. */
  readonly level: (typeof Level)[keyof typeof Level]
  readonly encoding: Encoding<K>
  readonly growth: Growth<CommandOf<K>>
  /** Exempt from fences (`fence.ts`): no client asks for it, or it has a stricter condition of its own. Never change this for a released kind. */
  readonly isUnfenced?: true
}

/** Any command: its code, then its fields. */
export const WITH_CODE: Encoding<Command['kind']> = {
  write(writer, command) {
    const { code, encoding } = rowOf(command)
    writer.u8(code)
    encoding.write(writer, command)
  },
  read: (reader) => BY_CODE.get(reader.u8())?.read(reader),
}

export const COMMANDS: { readonly [K in Command['kind']]: Row<K> } = {
  set: { code: 1, level: Level.first, encoding: SET, growth: KEY_GROWTH },
  create: { code: 2, level: Level.first, encoding: CREATE, growth: KEY_GROWTH },
  update: { code: 3, level: Level.first, encoding: UPDATE, growth: KEY_GROWTH },
  compareAndSwap: { code: 4, level: Level.first, encoding: COMPARE_AND_SWAP, growth: KEY_GROWTH },
  delete: { code: 5, level: Level.first, encoding: DELETE, growth: NO_GROWTH },
  compareAndDelete: { code: 6, level: Level.first, encoding: COMPARE_AND_DELETE, growth: NO_GROWTH },
  expire: { code: 7, level: Level.first, encoding: EXPIRE, growth: NO_GROWTH, isUnfenced: true },
  putMember: { code: 8, level: Level.first, encoding: PUT_MEMBER, growth: NO_GROWTH, isUnfenced: true },
  removeMember: { code: 9, level: Level.first, encoding: REMOVE_MEMBER, growth: NO_GROWTH, isUnfenced: true },
  auth: { code: 10, level: Level.first, encoding: AUTH, growth: AUTH_GROWTH, isUnfenced: true },
  advanceIndex: { code: 11, level: Level.first, encoding: ADVANCE_INDEX, growth: NO_GROWTH },
  // Proposed only when every member has agreed to the new level in its handshake.
  raiseLevel: { code: 12, level: Level.first, encoding: RAISE_LEVEL, growth: NO_GROWTH, isUnfenced: true },
  transaction: {
    code: 13,
    level: Level.transactions,
    encoding: transaction(WITH_CODE),
    growth: TRANSACTION_GROWTH,
  },
  skipIndex: { code: 14, level: Level.transactions, encoding: SKIP_INDEX, growth: NO_GROWTH },
  access: { code: 15, level: Level.access, encoding: packed('access'), growth: AUTH_GROWTH, isUnfenced: true },
  purge: { code: 16, level: Level.access, encoding: packed('purge'), growth: NO_GROWTH },
  renew: { code: 17, level: Level.access, encoding: RENEW, growth: NO_GROWTH },
}

const BY_CODE = new Map(Object.values(COMMANDS).map(({ code, encoding }) => [code, encoding]))

export function isFenced(command: Command): boolean {
  return rowOf(command).isUnfenced !== true
}

export function growsStore(command: Command, tree: Pick<Keyspace, 'find' | 'walk'>): boolean {
  return rowOf(command).growth.grows(command, tree)
}

export function addedBytes(command: Command, tree: Pick<Keyspace, 'walk'>): number {
  return rowOf(command).growth.addedBytes(command, tree)
}

function rowOf({ kind }: Command): Row<Command['kind']> {
  return COMMANDS[kind] as Row<Command['kind']>
}
