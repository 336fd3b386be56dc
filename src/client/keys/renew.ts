/**
 * The request that renews the TTLs of many keys at once. It needs a muster server.
 */

import { ApiError } from '../errors.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { encodeJson, parseJson } from '../transport/json-body.ts'
import type { Request } from '../transport/transport.ts'
import { badResponseError } from './node.ts'
import type { Prefix } from './prefix.ts'

export interface Renewed {
  /** The store index of the response. */
  readonly index: number
  /** For each key, in order: the CRC-32 of its value, -1 for a directory, or null if it was not renewed. */
  readonly checksums: readonly (number | null)[]
  /** The keys that were not renewed. The code is 100 for a missing key, 101 for a key without a TTL, and 110 without write permission. */
  readonly failed: readonly { readonly key: string; readonly errorCode: number; readonly message: string }[]
}

type RenewCallOptions = Pick<Request, 'signal' | 'timeoutMs' | 'attemptsMax' | 'endpoint'>

/** See `Keys.renew`. */
export async function renew(
  http: Http,
  prefix: Prefix,
  paths: readonly string[],
  ttl: number,
  call: RenewCallOptions,
): Promise<Renewed> {
  const body = encodeJson({ keys: paths.map((path) => prefix.toFullKey(path)), ttl })
  const response = await http.request({
    ...call,
    ...body,
    method: 'POST',
    target: '/muster/v1/renew',
    repeatable: true,
    isUrgent: true,
  })
  if (response.status === 404)
    throw new ApiError(404, 0, `${response.endpoint} cannot renew many keys at once; that needs muster`, '', 0)
  if (response.status !== 200) throw errorOf(response)
  const { index, checksums, failed } = parseJson(response) as Partial<Renewed>
  if (index === undefined || checksums?.length !== paths.length || !Array.isArray(failed))
    throw badResponseError(`not what muster sends: ${response.text.slice(0, 100)}`, undefined, false)
  http.onRenewed(response.endpoint, ttl * 1000)
  return { index, checksums, failed: failed.map((one) => ({ ...one, key: prefix.toRelativePath(one.key) })) }
}
