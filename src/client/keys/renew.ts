/**
 * Renewing many TTLs with one request: muster's own.
 *
 * Owns: the shapes, and the keys of a namespace in them. Leaves to others: what a lean client does after a renewal (http).
 */

import { ApiError } from '../errors.ts'
import { encodeJson, parseJson } from '../transport/answer-json.ts'
import type { Ask } from '../transport/carrier.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { badAnswer } from './node.ts'
import type { Prefix } from './prefix.ts'

export interface Renewed {
  readonly index: number
  /** For each key, in order: the CRC-32 of its value, -1 for a directory, or null if it was not renewed. */
  readonly checksums: readonly (number | null)[]
  /** The keys that were not renewed: 100 for one that is missing, 101 for one without a TTL, 110 for one that may not be written. */
  readonly failed: readonly { readonly key: string; readonly errorCode: number; readonly message: string }[]
}

type Call = Pick<Ask, 'signal' | 'timeoutMs' | 'attemptsMax' | 'endpoint'>

/** See `Keys.renew`. */
export async function renew(
  http: Http,
  prefix: Prefix,
  paths: readonly string[],
  ttl: number,
  call: Call,
): Promise<Renewed> {
  const body = encodeJson({ keys: paths.map((path) => prefix.full(path)), ttl })
  const answer = await http.ask({
    ...call,
    ...body,
    method: 'POST',
    target: '/muster/v1/renew',
    repeatable: true,
    isUrgent: true,
  })
  if (answer.status === 404)
    throw new ApiError(404, 0, `${answer.endpoint} cannot renew many keys at once; that needs muster`, '', 0)
  if (answer.status !== 200) throw errorOf(answer)
  const { index, checksums, failed } = parseJson(answer) as Partial<Renewed>
  if (index === undefined || checksums?.length !== paths.length || !Array.isArray(failed))
    throw badAnswer(`not what muster sends: ${answer.text.slice(0, 100)}`, undefined, false)
  http.renewed(answer.endpoint, ttl * 1000)
  return { index, checksums, failed: failed.map((one) => ({ ...one, key: prefix.own(one.key) })) }
}
