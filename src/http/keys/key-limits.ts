/**
 * How long and how deep a key may be, and how long its value.
 *
 * Owns: finding out, at next to no cost for keys of common size. And the words of the refusal. Leaves to others: the numbers (limits).
 */
import { ErrorCode } from '../../api.ts'
import type { HttpLimits } from '../limits.ts'
import { type Invalid, invalid, type KeysRequest } from './parse.ts'

/** What a POST adds to the key: a slash and 20 digits. */
const IN_ORDER_BYTES = 21

/**
 * The refusal of a request whose key goes beyond a limit; undefined when it does not.
 * @param path What followed `/v2/keys`, decoded and clean; one trailing slash may be there, and does not count.
 */
export function exceededKeyLimit(method: string, path: string, limits: HttpLimits): Invalid | undefined {
  const addsName = method === 'POST'
  const end = path.charCodeAt(path.length - 1) === 47 ? path.length - 1 : path.length
  const bytesLeft = limits.keyBytesMax - (addsName ? IN_ORDER_BYTES : 0)
  // A character takes three bytes at most, two of a pair four.
  if (end * 3 > bytesLeft && Buffer.byteLength(path) - (path.length - end) > bytesLeft) {
    return badKey(`too long: at most ${limits.keyBytesMax} bytes are allowed`, addsName, 'keyBytesMax')
  }
  const segmentsLeft = limits.keySegmentsMax - (addsName ? 1 : 0)
  // A name takes two characters at least, its slash included.
  if (end <= segmentsLeft * 2) return undefined
  let segments = 0
  for (let at = path.indexOf('/'); at >= 0 && at < end; at = path.indexOf('/', at + 1)) segments += 1
  if (segments <= segmentsLeft) return undefined
  return badKey(`too deep: at most ${limits.keySegmentsMax} levels are allowed`, addsName, 'keySegmentsMax')
}

/** Clients find the limit by the words in parentheses (`ApiError.keyLimit`). */
function badKey(fault: string, addsName: boolean, limit: keyof HttpLimits): Invalid {
  const counted = addsName ? ', including the name that is added to it' : ''
  return invalid(ErrorCode.invalidField, `the key is ${fault}${counted} (${limit} reached)`)
}

/** The request, or its refusal where it writes a value that is longer than the operator allows. */
export function withinValueLimit(request: KeysRequest, { valueBytesMax }: HttpLimits): KeysRequest {
  if (valueBytesMax === 0 || request.kind !== 'write' || !('value' in request.command)) return request
  return exceededValueLimit(request.command.value, valueBytesMax) ?? request
}

/** The refusal of such a value; undefined when it is short enough. */
export function exceededValueLimit(value: string, valueBytesMax: number): Invalid | undefined {
  // A character takes three bytes at most.
  const isShort = valueBytesMax === 0 || value.length * 3 <= valueBytesMax || Buffer.byteLength(value) <= valueBytesMax
  if (isShort) return undefined
  return invalid(
    ErrorCode.invalidField,
    `"value" is too long: at most ${valueBytesMax} bytes are taken (--max-value-bytes)`,
  )
}
