/** Answers as bytes, the same as `../response/send.ts` has `node:http` write. */
import { STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { Answer } from '../keys/reply.ts'
import { httpDate } from '../response/date.ts'
import { closeSocketIfUnread, LARGE_BYTES, LENGTH_BYTES_MAX } from '../response/send.ts'

/** @param bytes Undefined: the body comes in chunks. */
export function headText(status: number, pairs: Answer['pairs'], isLast: boolean, bytes?: number): string {
  let head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n`
  for (let at = 0; at < pairs.length; at += 2) head += `${pairs[at]}: ${pairs[at + 1]}\r\n`
  head += `Date: ${httpDate()}\r\n`
  const last = isLast ? 'Connection: close\r\n' : ''
  return bytes === undefined
    ? `${head}${last}Transfer-Encoding: chunked\r\n\r\n`
    : `${head}Content-Length: ${bytes}\r\n${last}\r\n`
}

/** What is still to be sent of an answer in chunks. Either part may be empty. */
export interface Rest {
  readonly head: string
  readonly body: string
}

export function writeAnswer(socket: Socket, answer: Answer | Rest, isLast: boolean, stallMsMax: number): void {
  const isBegun = 'head' in answer
  const { body } = answer
  const bytes = Buffer.byteLength(body)
  const isChunked = isBegun || answer.isChunked === true || bytes > LENGTH_BYTES_MAX
  const head = isBegun ? answer.head : headText(answer.status, answer.pairs, isLast, isChunked ? undefined : bytes)
  const text = isChunked ? `${head}${chunkOf(body, bytes)}0\r\n\r\n` : head + body
  if (!socket.write(text, bytes === body.length ? 'latin1' : 'utf8')) socket.pause()
  if (bytes > LARGE_BYTES) closeSocketIfUnread(socket, stallMsMax)
}

/** An empty chunk would end the answer. */
export function chunkOf(text: string, bytes = Buffer.byteLength(text)): string {
  return bytes === 0 ? '' : `${bytes.toString(16)}\r\n${text}\r\n`
}
