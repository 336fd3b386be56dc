/**
 * Declines protocol upgrade offers, such as the `Upgrade: h2c` of Java's client, and keeps parsing the connection afterwards.
 *
 * Node's parser stops at the end of a request with `Upgrade`, even if the server declines. `node:http` then drops the rest of that read,
 * and with it the next request. Until the next request's headers are complete, it also reports no parse errors. Either would leave a client
 * waiting.
 *
 * No public API reports where the parser stopped, so this file uses `socket.parser`. Its tests fail if a release of Node.js changes that.
 */
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'

/** The number of bytes that were parsed, or the parse error. */
type ParseResult = number | Error

interface NodeHttpParser {
  readonly constructor: { readonly kOnExecute: number; readonly prototype: Pick<NodeHttpParser, 'execute'> }
  readonly socket: Duplex
  /** `upgrade` stays set only for CONNECT. */
  readonly incoming: { readonly upgrade: boolean } | null
  execute(chunk: Buffer): ParseResult
  getCurrentBuffer(): Buffer
  [callback: number]: ((result: ParseResult) => void) | null
}

/** Connections that have made an offer, each with the request at whose end the parser has yet to stop. */
const offers = new WeakMap<Duplex, IncomingMessage | undefined>()

/** The `shouldUpgradeCallback` of a server. Each of its connections needs `keepParsingAfterUpgradeOffers` too. */
export function declineUpgrade(request: IncomingMessage): false {
  const { socket } = request
  if (!offers.has(socket)) interceptNativeReads(parserOf(socket))
  offers.set(socket, request)
  return false
}

/**
 * Call for each connection that `node:http` has just accepted. Parsers are pooled, and the patched `execute` does not affect their later
 * users.
 */
export function keepParsingAfterUpgradeOffers(socket: Duplex): void {
  const parser = parserOf(socket)
  if (parser !== undefined) parser.execute = execute
}

/** Parses bytes that come as `data` events. */
function execute(this: NodeHttpParser, chunk: Buffer): ParseResult {
  const result = this.constructor.prototype.execute.call(this, chunk)
  return offers.has(this.socket) ? parseRest(this, chunk, result) : result
}

/** On a real socket the parser reads natively, and invokes a callback afterwards. */
function interceptNativeReads(parser: NodeHttpParser | undefined): void {
  const onExecute = parser?.[parser.constructor.kOnExecute]
  if (parser === undefined || typeof onExecute !== 'function') return
  parser[parser.constructor.kOnExecute] = (result) => onExecute(parseRest(parser, parser.getCurrentBuffer(), result))
}

/** Resumes parsing wherever the parser stopped after an upgrade offer. @returns the result for the whole chunk. */
function parseRest(parser: NodeHttpParser, chunk: Buffer, first: ParseResult): ParseResult {
  const { socket } = parser
  let rest = chunk
  let result = first
  while (typeof result === 'number') {
    // CONNECT is read again from the current buffer (`http/connections/parser-fallback.ts`), which a second `execute` has discarded.
    if (parser.incoming?.upgrade === true) return rest === chunk ? result : invalidHttpError()
    const isAtOffer = offers.get(socket)?.complete === true
    if (isAtOffer) offers.set(socket, undefined)
    if (result === rest.length) return chunk.length
    if (!isAtOffer) return invalidHttpError()
    rest = rest.subarray(result)
    result = parser.constructor.prototype.execute.call(parser, rest)
  }
  return result
}

function invalidHttpError(): Error {
  return new Error('invalid HTTP after an offer to upgrade')
}

function parserOf(socket: Duplex): NodeHttpParser | undefined {
  return (socket as { readonly parser?: NodeHttpParser | null }).parser ?? undefined
}
