/** Tests backpressure on DNS over TCP: further queries wait until the client reads the answers. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { Responder } from '../../../src/agents/dns/responder.ts'
import { DnsSockets } from '../../../src/agents/dns/sockets.ts'
import { encodeFrame } from '../../../src/agents/dns/tcp-frames.ts'

const QUESTIONS = 2_000
const ANSWER_BYTES = 60_000

test.each([false, true])(
  'stops processing the TCP queries of a client that does not read the answers (async answers: %s)',
  async (isLate) => {
    let answered = 0
    const answer = (): Buffer | Promise<Buffer> => {
      answered += 1
      const reply = Buffer.alloc(ANSWER_BYTES)
      return isLate ? Promise.resolve(reply) : reply
    }
    const sockets = await DnsSockets.open({ host: '127.0.0.1', port: 0 }, { respond: answer } as unknown as Responder)
    onTestFinished(() => sockets.close())
    const client = connect({ host: '127.0.0.1', port: sockets.address.port })
    onTestFinished(() => void client.destroy())
    // Small enough to arrive at once.
    client.write(Buffer.concat(Array.from({ length: QUESTIONS }, () => encodeFrame(Buffer.alloc(12)))))
    await once(client, 'readable')
    // The system takes some megabytes.
    expect(answered).toBeLessThan(QUESTIONS / 4)
    let read = 0
    for await (const chunk of client) {
      read += (chunk as Buffer).length
      if (read === QUESTIONS * (ANSWER_BYTES + 2)) break
    }
    expect(answered).toBe(QUESTIONS)
  },
)
