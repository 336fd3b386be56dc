/**
 * Percent-encodes keys, query strings and form bodies for requests.
 */

/** A fast path for text that needs no escaping, which covers nearly all keys. */
const UNESCAPED_PATH = /^[\w/.~-]*$/
const UNESCAPED_TEXT = /^[\w.~-]*$/
/** The characters that must be escaped in a form: its delimiters, the space and control characters. */
const FORM_UNSAFE = /[%&+;\x00-\x20\x7f]/g

/** The parameters of a query or a form. Undefined values are omitted. */
export type QueryParams = Readonly<Record<string, string | number | boolean | undefined>>

/** Builds the request target for a key: `/v2/keys`, the encoded key, and the query. */
export function keyTarget(path: string, query: QueryParams): string {
  const text = encodeQuery(query)
  const key = UNESCAPED_PATH.test(path) ? path : path.split('/').map(encodeText).join('/')
  return `/v2/keys${key}${text === '' ? '' : `?${text}`}`
}

/** Encodes a query string. */
export function encodeQuery(parameters: QueryParams, encodeValue = encodeText): string {
  let text = ''
  for (const name in parameters) {
    const value = parameters[name]
    if (value === undefined) continue
    text += `${text === '' ? '' : '&'}${name}=${encodeValue(String(value))}`
  }
  return text
}

/**
 * Encodes a form body with minimal escaping. Servers limit the encoded length, and full escaping would triple that of JSON and of most
 * non-Latin text.
 */
export function encodeForm(parameters: QueryParams): string {
  return encodeQuery(parameters, encodeFormText)
}

function encodeFormText(text: string): string {
  if (UNESCAPED_TEXT.test(text)) return text
  if (!text.isWellFormed())
    throw new RangeError(
      'the value has half of a surrogate pair, which UTF-8 cannot hold: encode binary data as base64',
    )
  return text.replace(FORM_UNSAFE, encodeURIComponent)
}

/** A lone surrogate cannot be encoded in UTF-8. It becomes U+FFFD instead of causing an error. */
function encodeText(text: string): string {
  if (UNESCAPED_TEXT.test(text)) return text
  return encodeURIComponent(text.toWellFormed())
}
