/**
 * The errors for etcd data that cannot be taken over.
 */
import { CodedError } from '../../platform/coded-error.ts'
export type TakeoverErrorCode =
  /** One of etcd's files is damaged, truncated or missing. */
  | 'MUSTER_ETCD_DATA_DAMAGED'
  /** The data are intact, but muster cannot take over all of them. */
  | 'MUSTER_ETCD_DATA_UNSUITABLE'

/** `message` is one sentence for the operator. */
export class TakeoverError extends CodedError<TakeoverErrorCode> {
  override readonly name = 'TakeoverError'
}

export function etcdDataDamaged(file: string, how: string, cause?: unknown): TakeoverError {
  return new TakeoverError(
    'MUSTER_ETCD_DATA_DAMAGED',
    `cannot take over etcd's data: ${file} ${how}; restore it from a backup (a copy of a running etcd's directory is not a backup), or take over the data of another member`,
    cause,
  )
}

export function etcdDataUnsuitable(why: string): TakeoverError {
  return new TakeoverError('MUSTER_ETCD_DATA_UNSUITABLE', `cannot take over etcd's data: ${why}`)
}
