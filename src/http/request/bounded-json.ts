/** Parses untrusted JSON. Its depth and number of values are checked before it is parsed. */
import { measureJson } from '../../platform/json-size.ts'
import { Rejection } from '../routing/errors.ts'

const DEPTH_MAX = 32
/** The largest valid transaction has 160,000 values. */
const VALUES_MAX = 200_000

/** Drops a byte order mark, which editors on Windows put in front of a file. */
const UTF8 = new TextDecoder('utf-8', { fatal: true })

/**
 * @param text Latin-1 text, with one character per byte.
 * @throws Rejection
 */
export function parseBoundedJson(text: string): unknown {
  const { depth, values } = measureJson(text)
  if (depth > DEPTH_MAX) throw new Rejection('invalid', `the body: at most ${DEPTH_MAX} levels of nesting are allowed`)
  if (values > VALUES_MAX)
    throw new Rejection('invalid', `the body: at most ${VALUES_MAX} values are allowed; send several requests`)
  try {
    return JSON.parse(UTF8.decode(Buffer.from(text, 'latin1')))
  } catch (error) {
    throw new Rejection('malformed', `the body is not JSON in UTF-8: ${(error as Error).message}`)
  }
}
