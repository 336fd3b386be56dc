/**
 * Questions about other names, passed on to the servers that know them.
 *
 * Owns: asking one server after the other, telling their answers from forged ones, how many questions wait. Packets go as they came,
 * but for their number. Leaves to others: who may ask (`responder.ts`).
 */
import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { connect, isIPv6 } from 'node:net'
import { HEAD_BYTES, type Question } from './question.ts'
import type { DnsAddress } from './settings.ts'
import { Frames, framed } from './tcp-frames.ts'

/** Questions that wait for others, each with a socket; one more is answered by a failure. */
export const FORWARDED_MAX = 256
/** For one server. Clients ask again after 5 s. Milliseconds. */
const ANSWER_MS_MAX = 2_000

export class Forwarder {
  readonly #servers: readonly DnsAddress[]
  readonly #waiting = new Set<AbortController>()

  constructor(servers: readonly DnsAddress[]) {
    this.#servers = servers
  }

  get isOpen(): boolean {
    return this.#servers.length > 0
  }

  /** Undefined: nobody answers, or too many wait. Never rejects. */
  async ask(question: Question, isTcp: boolean): Promise<Buffer | undefined> {
    if (this.#waiting.size >= FORWARDED_MAX) return undefined
    const over = new AbortController()
    this.#waiting.add(over)
    try {
      for (const server of this.#servers) {
        const packet = Buffer.from(question.packet)
        // With a port of its own for each question, nobody who does not see it can guess what an answer must look like.
        packet.writeUInt16BE(randomInt(2 ** 16), 0)
        const isAnswer = (reply: Buffer): boolean => answers(reply, packet, question.end)
        const signal = AbortSignal.any([over.signal, AbortSignal.timeout(ANSWER_MS_MAX)])
        const reply = await (isTcp ? overTcp : overUdp)(server, packet, isAnswer, signal)
        if (over.signal.aborted) return undefined
        if (reply === undefined) continue
        question.packet.copy(reply, 0, 0, 2)
        return reply
      }
      return undefined
    } finally {
      this.#waiting.delete(over)
    }
  }

  close(): void {
    for (const over of this.#waiting) over.abort()
  }
}

/** Whether a packet answers this very question. */
function answers(reply: Buffer, packet: Buffer, end: number): boolean {
  if (reply.length < HEAD_BYTES || reply.readUInt16BE(0) !== packet.readUInt16BE(0)) return false
  if ((reply.readUInt8(2) & 0x80) === 0) return false
  // Some servers leave the question out when they fail.
  if (reply.readUInt16BE(4) === 0) return (reply.readUInt8(3) & 0xf) !== 0
  const asked = packet.toString('latin1', HEAD_BYTES, end).toLowerCase()
  return reply.toString('latin1', HEAD_BYTES, end).toLowerCase() === asked
}

type Ask = (
  server: DnsAddress,
  packet: Buffer,
  isAnswer: (reply: Buffer) => boolean,
  signal: AbortSignal,
) => Promise<Buffer | undefined>

const overUdp: Ask = ({ host, port }, packet, isAnswer, signal) => {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4')
  const { promise, resolve } = Promise.withResolvers<Buffer | undefined>()
  const end = (): void => resolve(undefined)
  signal.addEventListener('abort', end, { once: true })
  socket.on('error', end).on('message', (reply) => {
    if (isAnswer(reply)) resolve(reply)
  })
  // Connected, so that the system lets nobody else's packets in.
  // Given a callback, `connect` would hand its failure to that, such as a missing route, and not emit 'error'.
  socket.once('connect', () => socket.send(packet, (error) => error !== null && end())).connect(port, host)
  return promise.finally(() => {
    signal.removeEventListener('abort', end)
    socket.close()
  })
}

const overTcp: Ask = ({ host, port }, packet, isAnswer, signal) => {
  const socket = connect({ host, port })
  const { promise, resolve } = Promise.withResolvers<Buffer | undefined>()
  const end = (): void => resolve(undefined)
  signal.addEventListener('abort', end, { once: true })
  const frames = new Frames()
  socket.on('error', end).on('close', end)
  socket.on('data', (chunk: Buffer) => {
    for (const reply of frames.take(chunk)) if (isAnswer(reply)) resolve(reply)
  })
  socket.write(framed(packet))
  return promise.finally(() => {
    signal.removeEventListener('abort', end)
    socket.destroy()
  })
}
