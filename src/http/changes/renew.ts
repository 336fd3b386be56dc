/**
 * `POST /muster/v1/renew`: renews the TTLs of many keys.
 *
 * Each key succeeds or fails on its own, so that one missing or forbidden key does not let the others expire.
 */
import { crc32 } from 'node:zlib'
import { ERRORS, ErrorCode } from '../../api.ts'
import type { Node } from '../../store/tree/node.ts'
import { unauthorizedError } from '../keys/key-api-error.ts'
import { makeTtl } from '../keys/parse.ts'
import { type ClusterCall, parseKeyPath } from './call.ts'
import type { RenewBody } from './schemas.ts'

/** Yield to other requests after reading this many characters of values. */
const CHARS_PER_SLICE_MAX = 128 * 1024

interface KeyRenewalResult {
  readonly key: string
  readonly isAllowed: boolean
  readonly node: Node | undefined
}

/**
 * @param isCaughtUp Whether the member has the latest roles. If not, a forbidden key fails the whole request, which is then retried after
 * catching up.
 */
export async function serveRenewal(call: ClusterCall, { keys, ttl }: RenewBody, isCaughtUp: boolean): Promise<void> {
  const { member, limits, authorizer } = call
  const paths = keys.map((key, at) => parseKeyPath(key, `keys[${at}]`, limits))
  const isAllowed = paths.map((path) => authorizer.require('write', path))
  if (!isCaughtUp && isAllowed.includes(false)) throw unauthorizedError()
  // A caller that may renew none of the keys must not write a log entry, or raise the cluster's feature level by using a newer command.
  if (!isAllowed.includes(true)) authorizer.enforce('write', paths[0] as string)
  const allowed = isAllowed.includes(false) ? paths.filter((_, at) => isAllowed[at]) : paths
  const { index, found } = await call.renew({ paths: allowed, ttl: makeTtl(ttl, member.wallNowMs()) })
  const nodes = found.values()
  const results = paths.map((key, at) => ({
    key,
    isAllowed: isAllowed[at] === true,
    node: isAllowed[at] ? nodes.next().value : undefined,
  }))
  call.respondBuffered(index, renderResults(index, results))
}

/**
 * A short request can name every value in the store, or the longest one 10,000 times. So each value is read only once, and the work is
 * split into slices.
 */
function* renderResults(index: number, results: readonly KeyRenewalResult[]): Generator<'', string, void> {
  const byKey = new Map<string, number>()
  const failed: object[] = []
  let chars = 0
  for (const result of results) {
    const { key, node } = result
    if (node === undefined || node.deadlineMs === 0) failed.push(failureOf(result))
    else if (!byKey.has(key)) {
      chars += node.value?.length ?? 0
      if (chars > CHARS_PER_SLICE_MAX) {
        chars = 0
        yield ''
      }
      byKey.set(key, checksumOf(node))
    }
  }
  const checksums = results.map(({ key }) => byKey.get(key) ?? null)
  return `${JSON.stringify({ index, checksums, failed })}\n`
}

function failureOf({ key, isAllowed, node }: KeyRenewalResult): object {
  if (node !== undefined) return { key, errorCode: ErrorCode.compareFailed, message: 'The key has no TTL' }
  const errorCode = isAllowed ? ErrorCode.keyNotFound : ErrorCode.unauthorized
  return { key, errorCode, message: ERRORS[errorCode].message }
}

/** Returns the CRC-32 of the value, or -1 for a directory. */
function checksumOf({ value }: Node): number {
  return value === undefined ? -1 : crc32(value)
}
