/**
 * Checks the length and depth of keys and the length of values against `HttpLimits`. The checks cost almost nothing for keys of common
 * size.
 */
import { ErrorCode } from '../../api.ts'
import type { HttpLimits } from '../limits.ts'
import { type InvalidRequest, invalidRequest, type KeysRequest } from './parse.ts'

/** The bytes that a POST appends to the key: a slash and 20 digits. */
const IN_ORDER_BYTES = 21

/**
 * Returns an error if the key exceeds a limit, otherwise undefined.
 * @param path The decoded, cleaned path after `/v2/keys`. One trailing slash is allowed and not counted.
 */
export function exceededKeyLimit(method: string, path: string, limits: HttpLimits): InvalidRequest | undefined {
  const addsName = method === 'POST'
  const end = path.charCodeAt(path.length - 1) === 47 ? path.length - 1 : path.length
  const bytesLeft = limits.keyBytesMax - (addsName ? IN_ORDER_BYTES : 0)
  // A UTF-16 code unit takes at most three bytes in UTF-8, so short keys need no exact count.
  if (end * 3 > bytesLeft && Buffer.byteLength(path) - (path.length - end) > bytesLeft) {
    return keyLimitError(`too long: at most ${limits.keyBytesMax} bytes are allowed`, addsName, 'keyBytesMax')
  }
  const segmentsLeft = limits.keySegmentsMax - (addsName ? 1 : 0)
  // A segment takes at least two characters, including its slash.
  if (end <= segmentsLeft * 2) return undefined
  let segments = 0
  for (let at = path.indexOf('/'); at >= 0 && at < end; at = path.indexOf('/', at + 1)) segments += 1
  if (segments <= segmentsLeft) return undefined
  return keyLimitError(`too deep: at most ${limits.keySegmentsMax} levels are allowed`, addsName, 'keySegmentsMax')
}

/** Clients identify the limit by the text in parentheses (`ApiError.keyLimit`). */
function keyLimitError(fault: string, addsName: boolean, limit: keyof HttpLimits): InvalidRequest {
  const nameRemark = addsName ? ', including the name that is added to it' : ''
  return invalidRequest(ErrorCode.invalidField, `the key is ${fault}${nameRemark} (${limit} reached)`)
}

/** Returns the request unchanged, or an error if it writes a value longer than `valueBytesMax`. */
export function applyValueLimit(request: KeysRequest, { valueBytesMax }: HttpLimits): KeysRequest {
  if (valueBytesMax === 0 || request.kind !== 'write' || !('value' in request.command)) return request
  return exceededValueLimit(request.command.value, valueBytesMax) ?? request
}

/** Returns an error if the value is too long, otherwise undefined. */
export function exceededValueLimit(value: string, valueBytesMax: number): InvalidRequest | undefined {
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  const isShort = valueBytesMax === 0 || value.length * 3 <= valueBytesMax || Buffer.byteLength(value) <= valueBytesMax
  if (isShort) return undefined
  return invalidRequest(
    ErrorCode.invalidField,
    `"value" is too long: at most ${valueBytesMax} bytes are taken (--max-value-bytes)`,
  )
}
