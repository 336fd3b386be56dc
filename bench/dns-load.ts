/** A DNS load generator. It sends UDP queries from this process to a server on loopback, and each response triggers the next query. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { encode, type Question } from 'dns-packet'

/** After this long without a response, the outstanding datagrams count as lost and new queries are sent. */
const RESEND_AFTER_MS = 250

export interface DnsLoad {
  readonly port: number
  readonly questions: readonly Question[]
  /** The number of queries in flight at a time. */
  readonly window: number
  readonly onResponse?: (packet: Buffer) => void
}

/** Sends queries for `ms` milliseconds and returns the number of responses. @throws Error if no server is listening. */
export async function runDnsLoad({ port, questions, window, onResponse }: DnsLoad, ms: number): Promise<number> {
  const edns = { type: 'OPT', name: '.', udpPayloadSize: 1232, extendedRcode: 0, ednsVersion: 0, flags: 0 } as const
  const packets = questions.map((question, id) =>
    encode({
      type: 'query',
      id,
      flags: 0x100,
      questions: [question],
      additionals: [{ ...edns, flag_do: false, options: [] }],
    }),
  )
  const socket = createSocket('udp4')
  socket.connect(port, '127.0.0.1')
  await once(socket, 'connect')
  let responses = 0
  let sent = 0
  let lastResponseMs = performance.now()
  let failure: Error | undefined
  const send = (): void => socket.send(packets[sent++ % packets.length] as Buffer, () => {})
  socket.on('error', (error) => {
    failure = error
  })
  socket.on('message', (packet) => {
    responses += 1
    lastResponseMs = performance.now()
    onResponse?.(packet)
    send()
  })
  for (let at = 0; at < window; at += 1) send()
  const watchdog = setInterval(() => {
    if (performance.now() - lastResponseMs > RESEND_AFTER_MS) for (let at = 0; at < window; at += 1) send()
  }, RESEND_AFTER_MS)
  await sleep(ms)
  clearInterval(watchdog)
  socket.close()
  if (failure !== undefined) throw failure
  return responses
}
