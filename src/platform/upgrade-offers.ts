/**
 * Declines offers to change the protocol, such as the `Upgrade: h2c` of Java's client, and keeps the connection in step.
 *
 * Node's parser stops at the end of a request with `Upgrade`, also if the server declines. `node:http` then drops the rest of that read, and
 * with it the next request. Until the next head is complete, it also reports no parse errors. Either would leave a client waiting.
 *
 * No public API tells where the parser stopped, so this file uses `socket.parser`. Its tests fail if a release of Node.js changes that.
 */
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'

/** The number of bytes that were parsed, or why that failed. */
type ParseResult = number | Error

interface Parser {
  readonly constructor: { readonly kOnExecute: number; readonly prototype: Pick<Parser, 'execute'> }
  readonly socket: Duplex
  /** `upgrade` stays set only for CONNECT. */
  readonly incoming: { readonly upgrade: boolean } | null
  execute(chunk: Buffer): ParseResult
  getCurrentBuffer(): Buffer
  [callback: number]: ((result: ParseResult) => void) | null
}

/** Connections that have made an offer, each with the request at whose end the parser has yet to stop. */
const offers = new WeakMap<Duplex, IncomingMessage | undefined>()

/** The `shouldUpgradeCallback` of a server. Each of its connections needs `resumeAfterOffers` too. */
export function declineUpgrade(request: IncomingMessage): false {
  const { socket } = request
  if (!offers.has(socket)) interceptNativeReads(parserOf(socket))
  offers.set(socket, request)
  return false
}

/** For a connection that `node:http` has just taken. Parsers are pooled, and `execute` changes nothing for their later users. */
export function resumeAfterOffers(socket: Duplex): void {
  const parser = parserOf(socket)
  if (parser !== undefined) parser.execute = execute
}

/** Parses bytes that come as `data` events. */
function execute(this: Parser, chunk: Buffer): ParseResult {
  const result = this.constructor.prototype.execute.call(this, chunk)
  return offers.has(this.socket) ? parseRest(this, chunk, result) : result
}

/** From a real socket the parser reads by itself, and calls back afterwards. */
function interceptNativeReads(parser: Parser | undefined): void {
  const onExecute = parser?.[parser.constructor.kOnExecute]
  if (parser === undefined || typeof onExecute !== 'function') return
  parser[parser.constructor.kOnExecute] = (result) => onExecute(parseRest(parser, parser.getCurrentBuffer(), result))
}

/** Goes on wherever the parser has stopped behind an offer. @returns the result for the whole chunk. */
function parseRest(parser: Parser, chunk: Buffer, first: ParseResult): ParseResult {
  const { socket } = parser
  let rest = chunk
  let result = first
  while (typeof result === 'number') {
    // CONNECT is read again from the current buffer (`http/connections/parser-fallback.ts`), which a second `execute` has discarded.
    if (parser.incoming?.upgrade === true) return rest === chunk ? result : unreadable()
    const isAtOffer = offers.get(socket)?.complete === true
    if (isAtOffer) offers.set(socket, undefined)
    if (result === rest.length) return chunk.length
    if (!isAtOffer) return unreadable()
    rest = rest.subarray(result)
    result = parser.constructor.prototype.execute.call(parser, rest)
  }
  return result
}

function unreadable(): Error {
  return new Error('invalid HTTP after an offer to upgrade')
}

function parserOf(socket: Duplex): Parser | undefined {
  return (socket as { readonly parser?: Parser | null }).parser ?? undefined
}
