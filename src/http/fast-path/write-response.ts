/** Serializes fast-path responses, byte for byte as `../response/send.ts` does through `node:http`. */
import { STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { BufferedResponse } from '../keys/responses.ts'
import { httpDate } from '../response/date.ts'
import { closeSocketIfUnread, LARGE_BODY_BYTES, UNCHUNKED_BYTES_MAX } from '../response/send.ts'

/**
 * Formats the status line and headers.
 * @param bytes The length of the body, or undefined for chunked encoding.
 */
export function formatHead(
  status: number,
  headers: BufferedResponse['headers'],
  closesConnection: boolean,
  bytes?: number,
): string {
  let head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n`
  for (let at = 0; at < headers.length; at += 2) head += `${headers[at]}: ${headers[at + 1]}\r\n`
  head += `Date: ${httpDate()}\r\n`
  const connectionHeader = closesConnection ? 'Connection: close\r\n' : ''
  return bytes === undefined
    ? `${head}${connectionHeader}Transfer-Encoding: chunked\r\n\r\n`
    : `${head}Content-Length: ${bytes}\r\n${connectionHeader}\r\n`
}

/** The unsent part of a chunked response. Either field may be empty. */
export interface ResponseRemainder {
  /** The status line and headers. */
  readonly head: string
  readonly body: string
}

export function writeResponse(
  socket: Socket,
  response: BufferedResponse | ResponseRemainder,
  closesConnection: boolean,
  stallMsMax: number,
): void {
  const isRemainder = 'head' in response
  const { body } = response
  const bytes = Buffer.byteLength(body)
  const isChunked = isRemainder || response.isChunked === true || bytes > UNCHUNKED_BYTES_MAX
  const head = isRemainder
    ? response.head
    : formatHead(response.status, response.headers, closesConnection, isChunked ? undefined : bytes)
  const text = isChunked ? `${head}${chunkOf(body, bytes)}0\r\n\r\n` : head + body
  if (!socket.write(text, bytes === body.length ? 'latin1' : 'utf8')) socket.pause()
  if (bytes > LARGE_BODY_BYTES) closeSocketIfUnread(socket, stallMsMax)
}

/** Frames text as an HTTP chunk. Empty text yields nothing, because an empty chunk would end the response. */
export function chunkOf(text: string, bytes = Buffer.byteLength(text)): string {
  return bytes === 0 ? '' : `${bytes.toString(16)}\r\n${text}\r\n`
}
