/**
 * Why the data of an etcd cannot be taken over.
 */
export type TakeoverErrorCode =
  /** A file of etcd's is damaged, cut short or missing. */
  | 'MUSTER_ETCD_DATA_DAMAGED'
  /** The data are sound, and muster cannot hold all of them. */
  | 'MUSTER_ETCD_DATA_UNSUITABLE'

/** `message` is one sentence for the operator. */
export class TakeoverError extends Error {
  readonly code: TakeoverErrorCode

  constructor(code: TakeoverErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'TakeoverError'
    this.code = code
  }
}

export function damaged(file: string, how: string, cause?: unknown): TakeoverError {
  return new TakeoverError(
    'MUSTER_ETCD_DATA_DAMAGED',
    `cannot take over etcd's data: ${file} ${how}; restore it from a backup (a copy of a running etcd's directory is no backup), or take over the data of another member`,
    { cause },
  )
}

export function unsuitable(why: string): TakeoverError {
  return new TakeoverError('MUSTER_ETCD_DATA_UNSUITABLE', `cannot take over etcd's data: ${why}`)
}
