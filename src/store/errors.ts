/**
 * Errors of the disk, the data directory and snapshots, and for data of a newer release. The codes are part of the API, but messages may
 * change.
 */

/** Every code of a StoreError. Never reused. */
export type StoreErrorCode =
  /** Another process has the data directory open. */
  | 'MUSTER_DATA_DIR_LOCKED'
  /** The directory holds something that is not ours. */
  | 'MUSTER_DATA_DIR_FOREIGN'
  /** The directory cannot be made, read or written. */
  | 'MUSTER_DATA_DIR_UNUSABLE'
  /** A newer release wrote the data directory. */
  | 'MUSTER_DATA_FORMAT_NEWER'
  /** An entry or row is of a kind that only a newer release knows. */
  | 'MUSTER_COMMAND_UNKNOWN'
  /** A read or write failed. The process exits. */
  | 'MUSTER_DISK_FAILED'
  /** Rows on disk do not decode: damaged, or not ours. */
  | 'MUSTER_DATA_DAMAGED'
  /** A snapshot was cut short, damaged or abandoned. Nothing of it was kept. */
  | 'MUSTER_SNAPSHOT_BROKEN'

/** Describes damaged data, in three parts of an error message. */
export interface Damage {
  /** The file's path within the data directory, such as `db/000005.log`. Just `db` if no single file is at fault. */
  readonly file: string
  /** A description of the damage. */
  readonly what: string
  /** The data that would be missing or wrong if the member continued. */
  readonly missing: string
}

/** An operational failure of the storage, as opposed to a bug. */
export class StoreError extends Error {
  override readonly name = 'StoreError'
  readonly code: StoreErrorCode
  /** With MUSTER_DATA_DAMAGED, the details if a file is damaged. */
  readonly damage: Damage | undefined

  constructor(
    code: StoreErrorCode,
    message: string,
    options?: { readonly cause?: unknown; readonly damage?: Damage | undefined },
  ) {
    super(message, options)
    this.code = code
    this.damage = options?.damage
  }
}
