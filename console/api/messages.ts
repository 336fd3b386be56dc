/** What went wrong, in words that say what to do next. */
import { ApiError } from '../../api/http.ts'

/** Error codes of the v2 API that pages act upon. */
export const Code = {
  notFound: 100,
  compareFailed: 101,
  notAFile: 102,
  notADirectory: 104,
  exists: 105,
  notEmpty: 108,
  unauthorized: 110,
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
  if (isRefusal(error)) return 'Your user may not do that. Log in as one who may, or ask for the right.'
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
    default:
      return `${error.message.replace(/\.$/, '')}${about}.`
  }
}
