/**
 * The errors that stop an import or export, other than client errors.
 */
import { CodedError } from '../../platform/coded-error.ts'

type TransferErrorCode =
  | 'MUSTER_EXPORT_DAMAGED'
  | 'MUSTER_EXPORT_NEWER'
  | 'MUSTER_EXPORT_OTHER_KIND'
  | 'MUSTER_TRANSFER_CLUSTER_REPLACED'
  | 'MUSTER_TRANSFER_NOTHING_THERE'
  | 'MUSTER_TRANSFER_SOURCE_GONE'
  | 'MUSTER_TRANSFER_TARGET_GONE'
  | 'MUSTER_TRANSFER_UNPROTECTED'

/** A transfer cannot continue. `code` is stable, but the message is not. */
export class TransferError extends CodedError<TransferErrorCode> {
  override readonly name = 'TransferError'
}
