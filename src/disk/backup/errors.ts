/**
 * The errors for an invalid backup or an unusable restore target.
 */
import { CodedError } from '../../platform/coded-error.ts'

type BackupErrorCode = 'MUSTER_BACKUP_DAMAGED' | 'MUSTER_BACKUP_NEWER' | 'MUSTER_RESTORE_OVER_DATA'

/** Each message is one sentence for the operator. `code` is stable, the message is not. */
export class BackupError extends CodedError<BackupErrorCode> {
  override readonly name = 'BackupError'
}
