/** What went wrong, in words that say what to do next. */
import { ApiError } from './http.ts'

/** Error codes of the v2 API that pages act upon. */
export const Code = {
  notFound: 100,
  compareFailed: 101,
  notAFile: 102,
  notADirectory: 104,
  exists: 105,
  notEmpty: 108,
  unauthorized: 110,
  raftInternal: 300,
} as const

/** 0 where there is none. */
export function codeOf(error: unknown): number {
  return error instanceof ApiError ? error.code : 0
}

/** Whether the user may not do that. */
export function isRefusal(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false
  return error.code === Code.unauthorized || (error.code === 0 && (error.status === 401 || error.status === 403))
}

export function messageOf(error: unknown): string {
  if (isRefusal(error)) return 'Permission denied. Log in as a user who has this permission.'
  if (!(error instanceof ApiError)) return error instanceof Error ? error.message : String(error)
  const about = error.subject === '' ? '' : `: ${error.subject}`
  switch (error.code) {
    case Code.notFound:
      return `There is no ${error.subject}. It may have been deleted meanwhile.`
    case Code.notAFile:
      return `${error.subject} is a directory. Choose another name.`
    case Code.notADirectory:
      return `${error.subject} is a key, so nothing can be below it. Choose another path.`
    case Code.exists:
      return `${error.subject} exists already. Choose another name, or change that key.`
    case Code.notEmpty:
      return `${error.subject} is not empty.`
    case Code.raftInternal:
      return `The cluster did not complete the request: ${error.subject.replace(/^etcdserver: /, '')}.`
    default:
      return `${error.message.replace(/\.$/, '')}${about}.`
  }
}

export function mayBeApplied(error: unknown): boolean {
  return error instanceof ApiError && error.mayBeApplied
}

/**
 * Why a write failed, and whether it may have been applied all the same.
 *
 * @param isPartial Whether earlier steps of the same action were applied.
 */
export function failureOf(error: unknown, isPartial = false): string {
  if (isPartial) return `${messageOf(error)} Part of the change was applied. Check before you retry.`
  if (mayBeApplied(error))
    return `${messageOf(error)} The change may have been applied, or may still be. Check before you retry.`
  // The page's own errors say all that there is to say.
  return error instanceof ApiError ? `${messageOf(error)} Nothing was changed.` : messageOf(error)
}
