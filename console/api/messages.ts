/** Turns API errors into messages for the user that include what to do next. */
import { HttpApiError } from './http.ts'

/** The v2 API error codes that pages handle. */
export const V2ErrorCode = {
  notFound: 100,
  compareFailed: 101,
  notAFile: 102,
  notADirectory: 104,
  exists: 105,
  notEmpty: 108,
  unauthorized: 110,
  raftInternal: 300,
} as const

/** The v2 API error code, or 0 if the error has none. */
export function codeOf(error: unknown): number {
  return error instanceof HttpApiError ? error.code : 0
}

/** Whether the login is missing or lacks a permission. A 403 is something else: a request that is refused to every user. */
export function isPermissionDenied(error: unknown): boolean {
  return error instanceof HttpApiError && (error.code === V2ErrorCode.unauthorized || error.status === 401)
}

export function describeError(error: unknown): string {
  if (isPermissionDenied(error)) return 'Permission denied. Log in as a user who has this permission.'
  if (!(error instanceof HttpApiError)) return error instanceof Error ? error.message : String(error)
  const subjectSuffix = error.causeText === '' ? '' : `: ${error.causeText}`
  switch (error.code) {
    case V2ErrorCode.notFound:
      return `There is no ${error.causeText}. It may have been deleted meanwhile.`
    case V2ErrorCode.notAFile:
      return `${error.causeText} is a directory. Choose another name.`
    case V2ErrorCode.notADirectory:
      return `${error.causeText} is a key, so nothing can be below it. Choose another path.`
    case V2ErrorCode.exists:
      return `${error.causeText} exists already. Choose another name, or change that key.`
    case V2ErrorCode.notEmpty:
      return `${error.causeText} is not empty.`
    case V2ErrorCode.raftInternal:
      return `The cluster did not complete the request: ${error.causeText.replace(/^etcdserver: /, '')}.`
    default:
      return `${error.message.replace(/\.$/, '')}${subjectSuffix}.`
  }
}

/** Describes why a page cannot show a directory. */
export function describeUnreadable(path: string, error: unknown): string {
  if (!(error instanceof HttpApiError)) return `This page has stopped updating: ${describeError(error)}. Reload it.`
  return isPermissionDenied(error)
    ? `Permission denied for ${path}. Log in as a user who can read it, or choose another directory.`
    : `${path} cannot be read: ${error.message}. Choose another directory.`
}

export function mayBeApplied(error: unknown): boolean {
  return error instanceof HttpApiError && error.mayBeApplied
}

/**
 * Describes why a write failed, and whether it may have been applied anyway.
 *
 * @param isPartial Whether earlier steps of the same action were applied.
 */
export function describeWriteFailure(error: unknown, isPartial = false): string {
  if (isPartial) return `${describeError(error)} Part of the change was applied. Check before you retry.`
  if (mayBeApplied(error))
    return `${describeError(error)} The change may have been applied, or may still be. Check before you retry.`
  // Errors raised by the console itself already have a complete message.
  return error instanceof HttpApiError ? `${describeError(error)} Nothing was changed.` : describeError(error)
}
