/**
 * Splits query strings and form bodies into parameters, and reports malformed ones as error 210. `keys/parse.ts` interprets the parameters.
 */
import { type BadEscape, decodeFormText } from './text.ts'

/**
 * The parameters of `/v2/keys`. A missing parameter is undefined. If a name is repeated, the first value wins, and the body comes before
 * the query.
 */
export interface KeysForm {
  value: string | undefined
  ttl: string | undefined
  dir: string | undefined
  prevExist: string | undefined
  prevIndex: string | undefined
  prevValue: string | undefined
  recursive: string | undefined
  sorted: string | undefined
  quorum: string | undefined
  wait: string | undefined
  stream: string | undefined
  waitIndex: string | undefined
  refresh: string | undefined
  noValueOnSuccess: string | undefined
  queueTicket: string | undefined
}

/** A form without parameters. Fields are always in this order. */
export function emptyForm(): KeysForm {
  return {
    value: undefined,
    ttl: undefined,
    dir: undefined,
    prevExist: undefined,
    prevIndex: undefined,
    prevValue: undefined,
    recursive: undefined,
    sorted: undefined,
    quorum: undefined,
    wait: undefined,
    stream: undefined,
    waitIndex: undefined,
    refresh: undefined,
    noValueOnSuccess: undefined,
    queueTicket: undefined,
  }
}

/** A form is parsed before the caller is authorized, and millions of pairs would block the member. */
const PAIRS_MAX = 100_000

/**
 * Adds the pairs in `text` to `form`, without overwriting existing values.
 * @param text Latin-1 text, as received.
 * @returns Undefined on success. Otherwise the cause of error 210, and the form must not be used.
 */
export function readPairs(text: string, form: KeysForm): string | undefined {
  let fault: string | undefined
  for (let at = 0, pairCount = 1; at < text.length; pairCount += 1) {
    if (pairCount > PAIRS_MAX) return `at most ${PAIRS_MAX} parameters are allowed: write & in a value as %26`
    let end = text.indexOf('&', at)
    if (end < 0) end = text.length
    const from = at
    at = end + 1
    if (end === from) continue
    const pair = from === 0 && end === text.length ? text : text.slice(from, end)
    if (pair.includes(';')) {
      fault = 'invalid semicolon separator in query'
      continue
    }
    // Search only within the pair: searching the rest of the text for each pair would take quadratic time.
    const equals = pair.includes('=') ? from + pair.indexOf('=') : end
    const name = decodeFormText(text.slice(from, equals))
    if (typeof name !== 'string') {
      fault ??= causeOf(name)
      continue
    }
    const value = decodeFormText(text.slice(Math.min(equals + 1, end), end))
    if (typeof value !== 'string') fault ??= causeOf(value)
    else setIfAbsent(form, name, value)
  }
  return fault
}

function causeOf(bad: BadEscape): string {
  return `invalid URL escape ${quote(bad.badEscape)}`
}

/** Quotes a string as Go does, escaping everything but printable ASCII. */
function quote(text: string): string {
  const escaped = text.replace(/["\\\x00-\x1f\x7f-\xff]/g, (byte) =>
    byte === '"' || byte === '\\' ? `\\${byte}` : `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`,
  )
  return `"${escaped}"`
}

function setIfAbsent(form: KeysForm, name: string, value: string): void {
  switch (name) {
    case 'value':
      form.value ??= value
      return
    case 'ttl':
      form.ttl ??= value
      return
    case 'dir':
      form.dir ??= value
      return
    case 'prevExist':
      form.prevExist ??= value
      return
    case 'prevIndex':
      form.prevIndex ??= value
      return
    case 'prevValue':
      form.prevValue ??= value
      return
    case 'recursive':
      form.recursive ??= value
      return
    case 'sorted':
      form.sorted ??= value
      return
    case 'quorum':
      form.quorum ??= value
      return
    case 'wait':
      form.wait ??= value
      return
    case 'stream':
      form.stream ??= value
      return
    case 'waitIndex':
      form.waitIndex ??= value
      return
    case 'refresh':
      form.refresh ??= value
      return
    case 'noValueOnSuccess':
      form.noValueOnSuccess ??= value
      return
    case 'queueTicket':
      form.queueTicket ??= value
      return
    default:
  }
}
