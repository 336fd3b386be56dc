/**
 * What can be wrong with a backup, or with the place where it is to be restored.
 */

/** Each message is one sentence for the operator. `code` is stable, the message is not. */
export class BackupError extends Error {
  override readonly name = 'BackupError'
  readonly code: 'MUSTER_BACKUP_DAMAGED' | 'MUSTER_BACKUP_NEWER' | 'MUSTER_RESTORE_OVER_DATA'

  constructor(code: BackupError['code'], message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
  }
}
