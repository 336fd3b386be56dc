/** JSON from a stranger. Three bytes, `{},`, become sixty in the heap, so values are counted before they are parsed. */
import { Rejection } from '../routing/errors.ts'

const DEPTH_MAX = 32
/** The largest transaction has 160,000. */
const VALUES_MAX = 200_000

/** Drops a byte order mark, which editors on Windows put in front of a file. */
const UTF8 = new TextDecoder('utf-8', { fatal: true })

/** @param text One character for each byte. @throws Rejection */
export function parseBoundedJson(text: string): unknown {
  checkBounds(text)
  try {
    return JSON.parse(UTF8.decode(Buffer.from(text, 'latin1')))
  } catch (error) {
    throw new Rejection('malformed', `the body is not JSON in UTF-8: ${(error as Error).message}`)
  }
}

function checkBounds(text: string): void {
  let depth = 0
  let values = 0
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at]
    if (character === '"') at = endOfString(text, at)
    else if (character === ',') values += 1
    else if (character === '}' || character === ']') depth -= 1
    else if (character === '{' || character === '[') {
      depth += 1
      values += 1
    }
    if (depth > DEPTH_MAX)
      throw new Rejection('invalid', `the body: at most ${DEPTH_MAX} levels of nesting are allowed`)
    if (values > VALUES_MAX)
      throw new Rejection('invalid', `the body: at most ${VALUES_MAX} values are allowed; send several requests`)
  }
}

function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end >= 0; end = text.indexOf('"', end + 1)) {
    let backslashes = 0
    while (text[end - 1 - backslashes] === '\\') backslashes += 1
    if (backslashes % 2 === 0) return end
  }
  return text.length
}
