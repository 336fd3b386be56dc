/**
 * `POST /muster/v1/renew`.
 *
 * Owns: rights for every key, and the answer. Each key stands for itself: one that is gone or forbidden must not let the others expire.
 */
import { crc32 } from 'node:zlib'
import { ERRORS, ErrorCode } from '../../api.ts'
import type { Node } from '../../store/tree/node.ts'
import { makeTtl } from '../keys/parse.ts'
import { type Call, pathOf } from './call.ts'
import type { RenewBody } from './schemas.ts'

export async function serveRenewal(call: Call, { keys, ttl }: RenewBody): Promise<void> {
  const { member, limits, rights } = call
  const paths = keys.map((key, at) => pathOf(key, `keys[${at}]`, limits))
  const isAllowed = paths.map((path) => rights.may('write', path))
  // Whoever may renew none of them writes no entry, and raises no level.
  if (!isAllowed.includes(true)) rights.demand('write', paths[0] as string)
  const allowed = paths.filter((_, at) => isAllowed[at])
  const { index, found } = await call.renew({ paths: allowed, ttl: makeTtl(ttl, member.wallNowMs()) })
  const nodes = found.values()
  const failed: object[] = []
  const checksums = paths.map((key, at) => {
    const node = isAllowed[at] ? nodes.next().value : undefined
    if (node !== undefined && node.deadlineMs !== 0) return checksumOf(node)
    const errorCode = !isAllowed[at] ? ErrorCode.unauthorized : node ? ErrorCode.compareFailed : ErrorCode.keyNotFound
    failed.push({ key, errorCode, message: node ? 'The key has no TTL' : ERRORS[errorCode].message })
    return null
  })
  call.answerShort(index, `${JSON.stringify({ index, checksums, failed })}\n`)
}

/** That of a directory is -1, which no value has. */
function checksumOf({ value }: Node): number {
  return value === undefined ? -1 : crc32(value)
}
