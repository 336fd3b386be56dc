/**
 * Headers on their way through a proxy.
 *
 * Owns: which of them concern one connection only (RFC 9110, 7.6.1) and stay behind, `X-Forwarded-For`, and a browser's `Host`. All others go
 * through in their order and spelling.
 */

const ONE_HOP = new Set([
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'trailers',
  'transfer-encoding',
  'upgrade',
])
/** Of requests also: the length is that of what is sent, and no member need be asked whether it wants a body that is here. */
const NOT_SENT = new Set([...ONE_HOP, 'content-length', 'expect'])

/** Names the proxies that a request has passed, so that one knows it when it comes back. */
export const PASSED_HEADER = 'muster-proxies'

/** Flat pairs for the member. @param proxyId of the proxy that sends it on. @param raw flat pairs as received. @param from the client's address. */
export function requestHeaders(
  raw: readonly string[],
  from: string | undefined,
  bodyBytes: number,
  proxyId: string,
): string[] {
  const named = namedByConnection(raw)
  const pairs: string[] = []
  let forwarded = ''
  let passed = ''
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at] as string
    const value = raw[at + 1] as string
    const lower = name.toLowerCase()
    if (lower === 'x-forwarded-for') forwarded += forwarded === '' ? value : `, ${value}`
    else if (lower === PASSED_HEADER) passed += `${value}, `
    else if (!NOT_SENT.has(lower) && !named?.has(lower)) pairs.push(name, value)
  }
  if (from !== undefined) forwarded += forwarded === '' ? from : `, ${from}`
  if (forwarded !== '') pairs.push('X-Forwarded-For', forwarded)
  pairs.push(PASSED_HEADER, passed + proxyId)
  if (bodyBytes > 0) pairs.push('Content-Length', `${bodyBytes}`)
  return pairs
}

/**
 * The proxy has checked the name that a browser used, and the member would refuse it as foreign. So the member is asked under its own
 * name, and gets the browser's in `X-Forwarded-Host` for its check against CSRF.
 */
export function withHostForwarded(raw: readonly string[]): readonly string[] {
  const names = raw.map((text, at) => (at % 2 === 0 ? text.toLowerCase() : ''))
  const at = names.indexOf('host')
  if (at < 0) return raw
  return names.includes('x-forwarded-host') ? raw.toSpliced(at, 2) : raw.with(at, 'X-Forwarded-Host')
}

/** Flat pairs for the client. @param raw flat pairs as the member sent them. */
export function responseHeaders(raw: readonly (string | Buffer)[]): string[] {
  const texts = raw.map((text) => (typeof text === 'string' ? text : text.toString('latin1')))
  const named = namedByConnection(texts)
  const pairs: string[] = []
  for (let at = 0; at < texts.length; at += 2) {
    const name = texts[at] as string
    const lower = name.toLowerCase()
    if (!ONE_HOP.has(lower) && !named?.has(lower)) pairs.push(name, texts[at + 1] as string)
  }
  return pairs
}

/** The further headers that `Connection` says are for this connection only; undefined when there are none. */
function namedByConnection(raw: readonly string[]): ReadonlySet<string> | undefined {
  for (let at = 0; at < raw.length; at += 2) {
    if ((raw[at] as string).toLowerCase() !== 'connection') continue
    const names = (raw[at + 1] as string).toLowerCase().split(',')
    return new Set(names.map((name) => name.trim()))
  }
  return undefined
}
