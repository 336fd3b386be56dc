/**
 * `POST /muster/v1/renew`.
 *
 * Owns: rights for every key, and the answer. Each key stands for itself: one that is gone or forbidden must not let the others expire.
 */
import { crc32 } from 'node:zlib'
import { ERRORS, ErrorCode } from '../../api.ts'
import type { Node } from '../../store/tree/node.ts'
import { makeTtl } from '../keys/parse.ts'
import { unauthorized } from '../keys/refused.ts'
import { type ClusterCall, pathOf } from './call.ts'
import type { RenewBody } from './schemas.ts'

/** Other requests get a turn after this many characters of values were read. */
const UNBROKEN_CHARS_MAX = 128 * 1024

interface Result {
  readonly key: string
  readonly isAllowed: boolean
  readonly node: Node | undefined
}

/** @param isCaughtUp The member has the latest roles. Until then it calls no single key forbidden. */
export async function serveRenewal(call: ClusterCall, { keys, ttl }: RenewBody, isCaughtUp: boolean): Promise<void> {
  const { member, limits, rights } = call
  const paths = keys.map((key, at) => pathOf(key, `keys[${at}]`, limits))
  const isAllowed = paths.map((path) => rights.require('write', path))
  if (!isCaughtUp && isAllowed.includes(false)) throw unauthorized()
  // Whoever may renew none of them writes no entry, and raises no level.
  if (!isAllowed.includes(true)) rights.demand('write', paths[0] as string)
  const allowed = isAllowed.includes(false) ? paths.filter((_, at) => isAllowed[at]) : paths
  const { index, found } = await call.renew({ paths: allowed, ttl: makeTtl(ttl, member.wallNowMs()) })
  const nodes = found.values()
  const results = paths.map((key, at) => ({
    key,
    isAllowed: isAllowed[at] === true,
    node: isAllowed[at] ? nodes.next().value : undefined,
  }))
  call.answerShort(index, answerOf(index, results))
}

/** A short request can name all values of the store, or the longest one 10,000 times. So each is read once, and not all in one go. */
function* answerOf(index: number, results: readonly Result[]): Generator<'', string, void> {
  const byKey = new Map<string, number>()
  const failed: object[] = []
  let chars = 0
  for (const result of results) {
    const { key, node } = result
    if (node === undefined || node.deadlineMs === 0) failed.push(failureOf(result))
    else if (!byKey.has(key)) {
      chars += node.value?.length ?? 0
      if (chars > UNBROKEN_CHARS_MAX) {
        chars = 0
        yield ''
      }
      byKey.set(key, checksumOf(node))
    }
  }
  const checksums = results.map(({ key }) => byKey.get(key) ?? null)
  return `${JSON.stringify({ index, checksums, failed })}\n`
}

function failureOf({ key, isAllowed, node }: Result): object {
  if (node !== undefined) return { key, errorCode: ErrorCode.compareFailed, message: 'The key has no TTL' }
  const errorCode = isAllowed ? ErrorCode.keyNotFound : ErrorCode.unauthorized
  return { key, errorCode, message: ERRORS[errorCode].message }
}

/** That of a directory is -1, which no value has. */
function checksumOf({ value }: Node): number {
  return value === undefined ? -1 : crc32(value)
}
