/**
 * The types of all replicated commands. `command-codec.ts` encodes them.
 *
 * A new command needs a variant here, a case in `state-machine.ts` and a row in `command-table.ts`.
 */

/** A time to live, as computed by the member that received the request. `ms` may be 0 or negative, and then the node expires at once. */
export interface Ttl {
  /** Added to the replicated clock (the cluster's time, by which keys expire) when the command is applied. Whole milliseconds. */
  readonly ms: number
  /** Wall time of expiry shown to clients, milliseconds since 1970, fixed by the member that received the request. */
  readonly expirationMs: number
}

/**
 * An index condition. A number when it is a safe integer, a bigint above that (it can then never match, but its digits
 * appear in the cause of error 101).
 */
export type PrevIndex = number | bigint

/** PUT without conditions: create or replace. With `refresh`, only the TTL changes and the key must exist. */
export interface SetCommand {
  readonly kind: 'set'
  readonly path: string
  readonly value: string
  readonly dir: boolean
  readonly ttl: Ttl | undefined
  readonly refresh: boolean
}

/** PUT with prevExist=false, or POST when `inOrder`: then `path` is the parent and the child is named by its index. */
export interface CreateCommand {
  readonly kind: 'create'
  readonly path: string
  readonly value: string
  readonly dir: boolean
  readonly ttl: Ttl | undefined
  readonly inOrder: boolean
}

/** PUT with prevExist=true. */
export interface UpdateCommand {
  readonly kind: 'update'
  readonly path: string
  readonly value: string
  readonly ttl: Ttl | undefined
  readonly refresh: boolean
}

/** PUT with prevIndex (0: not given) or prevValue (empty: not given). */
export interface CompareAndSwapCommand {
  readonly kind: 'compareAndSwap'
  readonly path: string
  readonly value: string
  readonly ttl: Ttl | undefined
  readonly refresh: boolean
  readonly prevIndex: PrevIndex
  readonly prevValue: string
}

export interface DeleteCommand {
  readonly kind: 'delete'
  readonly path: string
  /** Allows deleting an empty directory. */
  readonly dir: boolean
  /** Allows deleting a directory with all its contents. */
  readonly recursive: boolean
}

/** DELETE with prevIndex (0: not given) or prevValue (empty: not given). */
export interface CompareAndDeleteCommand {
  readonly kind: 'compareAndDelete'
  readonly path: string
  readonly prevIndex: PrevIndex
  readonly prevValue: string
}

/**
 * The most nodes that one expire command removes, which bounds the cost of applying one entry. The next command removes the rest. All
 * members must agree on this number, so changing it needs a new command code.
 */
export const EXPIRED_COUNT_MAX = 1000

/**
 * Removes the keys whose deadline is not after the timestamp of the entry that holds this command, soonest first, at most
 * `EXPIRED_COUNT_MAX`. Changes nothing if that entry's term is not `term`, so a deposed leader expires nothing.
 */
export interface ExpireCommand {
  readonly kind: 'expire'
  readonly term: number
}

/** Stores a member's attributes in the reserved subtree. `undefined` fields stay as they are. */
export interface PutMemberCommand {
  readonly kind: 'putMember'
  readonly id: string
  readonly peerUrls: readonly string[] | undefined
  readonly name: string | undefined
  readonly clientUrls: readonly string[] | undefined
}

/** Removes a member from the reserved subtree and remembers that its id was removed. */
export interface RemoveMemberCommand {
  readonly kind: 'removeMember'
  readonly id: string
}

/** The most puts that one auth command may hold. Enabling authentication needs two. */
export const AUTH_PUTS_MAX = 8

/** One record of the auth subtree: `users/NAME`, `roles/NAME`, `tokens/ID` or `enabled`. An undefined value deletes it. */
export interface AuthPut {
  readonly key: string
  readonly value: string | undefined
}

/**
 * Atomically changes users, roles or the auth flag. It is applied only if auth has not changed since the sender read it. Otherwise the
 * outcome is error 101, and the sender recomputes its change.
 */
export interface AuthCommand {
  readonly kind: 'auth'
  /** The store index of the last auth change that the sender saw; 0 if there was none. */
  readonly prevAuthIndex: number
  /** At most `AUTH_PUTS_MAX`. If empty, the command only initializes the auth subtree where that is still needed. */
  readonly puts: readonly AuthPut[]
}

/** Like `AuthCommand`, but with any number of puts, which may include tokens. */
export interface AccessCommand extends Omit<AuthCommand, 'kind'> {
  readonly kind: 'access'
}

/** Takes all changes of a key, and of the keys below it, out of the history (`events/purges.ts`). No event, and no store index. */
export interface PurgeCommand {
  readonly kind: 'purge'
  /** Not `path`, which marks the commands that write a key. */
  readonly key: string
}

/**
 * Raises the store index to at least `to`, and clears the history. A watch from an earlier index gets error 401. It is used for keys
 * imported from another cluster, whose clients still hold that cluster's indexes. It makes no event.
 */
export interface AdvanceIndexCommand {
  readonly kind: 'advanceIndex'
  /** A whole number from 0 to `ADVANCED_INDEX_MAX`. */
  readonly to: number
}

/** Like `AdvanceIndexCommand`, but keeps the history. It is used to import part of another cluster's keys beside keys that are in use. */
export interface SkipIndexCommand {
  readonly kind: 'skipIndex'
  readonly to: number
}

/** Raises the cluster's feature level (`feature-level.ts`). It makes no event, and takes no store index. */
export interface RaiseLevelCommand {
  readonly kind: 'raiseLevel'
  readonly to: number
}

/** The writes that one request to `/v2/keys` can make. */
export type KeyCommand =
  SetCommand | CreateCommand | UpdateCommand | CompareAndSwapCommand | DeleteCommand | CompareAndDeleteCommand

/** One change of a transaction. Its path must be known in advance, so it is never `inOrder`. */
export type TransactionChange = KeyCommand

/** Every given field must hold. If `prevExist` is false, no other field is given. Otherwise the node has to exist. */
export interface KeyCondition {
  readonly path: string
  readonly prevExist: boolean
  readonly prevIndex: number | undefined
  readonly prevValue: string | undefined
  /** Nothing at the path or below it was written, refreshed or removed after this store index. */
  readonly unchangedSince: number | undefined
}

/** Makes all changes, in order, or none. The conditions are checked against the tree before the first change. */
export interface TransactionCommand {
  readonly kind: 'transaction'
  readonly conditions: readonly KeyCondition[]
  /** At least one. */
  readonly changes: readonly TransactionChange[]
  readonly note: string
}

/** The users, roles and tokens that authorized a write. The write is rejected if they have changed when it is applied (`fence.ts`). */
export interface Fence {
  /** Store index of the last change of users, roles or tokens that the authorizing member had applied. */
  readonly authIndex: number
  /**
   * JSON of a list of `AuthKey`, whose records all existed at `authIndex`. The auth flag is implied. It stays text because it is needed
   * only after an auth change, and one string is cheaper to decode than several.
   */
  readonly keysJson: string
}

/** The keys that one request renews, and their new TTL. */
export interface Renewal {
  readonly ttl: Ttl
  readonly paths: readonly string[]
  /** Many clients share an entry, so each renewal has its own fence. */
  readonly fence?: Fence | undefined
}

/**
 * Restarts the TTLs of keys and directories. Paths that are missing or have no TTL are skipped. It makes no event, and takes one store
 * index, which becomes the `modifiedIndex` of all renewed nodes.
 */
export interface RenewCommand {
  readonly kind: 'renew'
  readonly renewals: readonly Renewal[]
}

/** The time and author of a command, as recorded by the member that received it. */
export interface Authorship {
  /** Wall time, milliseconds since 1970. It is only shown to users, and no decision depends on it. */
  readonly timeMs: number
  /** Empty if the cluster itself made the change. */
  readonly author: string
}

/** Any command of the store. `by` holds its author and time. `fence` identifies the auth state that authorized it. */
export type Command = (
  | KeyCommand
  | TransactionCommand
  | ExpireCommand
  | PutMemberCommand
  | RemoveMemberCommand
  | AuthCommand
  | AccessCommand
  | PurgeCommand
  | RenewCommand
  | AdvanceIndexCommand
  | SkipIndexCommand
  | RaiseLevelCommand
) & { readonly by?: Authorship | undefined; readonly fence?: Fence | undefined }

export type CommandOf<K extends Command['kind']> = Extract<Command, { readonly kind: K }>

/** The writes to keys that a command holds. */
export function keyChangesOf(command: Command): readonly KeyCommand[] {
  if (command.kind === 'transaction') return command.changes
  return 'path' in command ? [command] : []
}
