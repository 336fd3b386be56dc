/** Removes the headers that concern only one connection, as a proxy must before it forwards a message (RFC 9110, 7.6.1). */

const HOP_BY_HOP = new Set([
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

/**
 * Returns the headers without the hop-by-hop ones, which include all that `Connection` names. The others keep their order and spelling.
 *
 * @param raw a flat list of names and values, as is the result.
 * @param alsoDropped names in lower case.
 */
export function endToEndHeaders(raw: readonly (string | Buffer)[], alsoDropped: readonly string[] = []): string[] {
  const texts = raw.map((text) => (typeof text === 'string' ? text : text.toString('latin1')))
  const listed = namesListedInConnection(texts)
  const pairs: string[] = []
  for (let at = 0; at < texts.length; at += 2) {
    const name = texts[at] as string
    const lower = name.toLowerCase()
    if (HOP_BY_HOP.has(lower) || alsoDropped.includes(lower) || listed?.has(lower)) continue
    pairs.push(name, texts[at + 1] as string)
  }
  return pairs
}

function namesListedInConnection(raw: readonly string[]): ReadonlySet<string> | undefined {
  let names: Set<string> | undefined
  for (let at = 0; at < raw.length; at += 2) {
    if ((raw[at] as string).toLowerCase() !== 'connection') continue
    names ??= new Set()
    for (const name of (raw[at + 1] as string).split(',')) names.add(name.trim().toLowerCase())
  }
  return names
}
