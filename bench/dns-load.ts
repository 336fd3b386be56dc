/** Questions to a DNS server on loopback, over UDP from this process. Each answer is followed by the next question. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { encode, type Question } from 'dns-packet'

/** Beyond this a lost datagram is made up for. Milliseconds. */
const LOST_MS = 250

export interface DnsLoad {
  readonly port: number
  readonly questions: readonly Question[]
  /** Questions under way at a time. */
  readonly window: number
  readonly onAnswer?: (packet: Buffer) => void
}

/** Asks for so long, and counts the answers. @throws Error when nobody listens. */
export async function answered({ port, questions, window, onAnswer }: DnsLoad, ms: number): Promise<number> {
  const edns = { type: 'OPT', name: '.', udpPayloadSize: 1232, extendedRcode: 0, ednsVersion: 0, flags: 0 } as const
  const packets = questions.map((question, id) =>
    encode({
      ...{ type: 'query', id, flags: 0x100, questions: [question] },
      additionals: [{ ...edns, flag_do: false, options: [] }],
    }),
  )
  const socket = createSocket('udp4')
  socket.connect(port, '127.0.0.1')
  await once(socket, 'connect')
  let [answers, sent, lastMs] = [0, 0, performance.now()]
  let failure: Error | undefined
  const send = (): void => socket.send(packets[sent++ % packets.length] as Buffer, () => {})
  socket.on('error', (error) => {
    failure = error
  })
  socket.on('message', (packet) => {
    answers += 1
    lastMs = performance.now()
    onAnswer?.(packet)
    send()
  })
  for (let at = 0; at < window; at += 1) send()
  const watchdog = setInterval(() => {
    if (performance.now() - lastMs > LOST_MS) for (let at = 0; at < window; at += 1) send()
  }, LOST_MS)
  await sleep(ms)
  clearInterval(watchdog)
  socket.close()
  if (failure !== undefined) throw failure
  return answers
}
