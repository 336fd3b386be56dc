/**
 * A DNS server backed by an in-process store, with helpers to query it.
 *
 * Starts both and stops them when the test ends. Encodes queries and decodes responses. Contains no assertions.
 */
import { createSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { connect } from 'node:net'
import { type DecodedPacket, decode, encode, type RecordType } from 'dns-packet'
import { onTestFinished } from 'vitest'
import { createFollowedStore } from '../../src/agents/dns/followed-store.ts'
import { DnsServer } from '../../src/agents/dns/server.ts'
import { type RawDnsSettings, resolveDnsSettings } from '../../src/agents/dns/settings.ts'
import { SILENT_LOG } from '../../src/agents/log.ts'
import { registrationKeysOf } from '../../src/catalog/layouts/keys.ts'
import type { LayoutName } from '../../src/catalog/layouts/layout.ts'
import { makeInstance, type ServiceInstance } from '../../src/catalog/record.ts'
import type { MusterClient } from '../../src/client/client.ts'
import { eventually } from './eventually.ts'
import { type StoreWire, startStoreWire } from './store-wire.ts'

/** How long an answer may take. Milliseconds. */
const ANSWER_MS_MAX = 5_000

export interface DnsRig extends StoreWire {
  readonly port: number
  readonly resolver: Resolver
  /** Writes an instance's keys as an agent does. */
  announce(name: string, id: string, more?: Partial<ServiceInstance>, layout?: LayoutName): Promise<void>
  /** Waits until the names show all that was written. */
  settled(): Promise<void>
}

/** A server of names over a wire that can be cut. */
export async function startDnsRig(words: RawDnsSettings = {}): Promise<DnsRig> {
  const wire = await startStoreWire()
  const settings = resolveDnsSettings({ listen: '127.0.0.1:0', ...words })
  const server = await DnsServer.open(
    settings,
    createFollowedStore(wire.client, settings.prefix, SILENT_LOG),
    SILENT_LOG,
  )
  onTestFinished(() => server.close())
  const port = server.addresses[0]?.port ?? 0
  const resolver = resolverAt(port)
  const domain = (words.domain ?? 'muster').split(',')[0] as string
  return {
    ...wire,
    port,
    resolver,
    announce: async (name, id, more = {}, layout = 'registrator') => {
      const instance = makeInstance({ name, id, host: '10.0.0.5', port: 80, ttl: 30, ...more })
      await announce(wire.direct, instance, layout)
    },
    settled: async () => {
      // Two watches tell of the two directories. The serial number is the newest index of both.
      const path = domain.split('.').toReversed().join('/')
      const { index } = await wire.direct.set(`/skydns/${path}/mark`, '{}')
      await wire.direct.set(`/skydns/${path}/mark`, JSON.stringify({ text: `${index}` }))
      await wire.direct.set('/services/mark', '')
      await eventually('the names', async () => {
        const texts = await resolver.resolveTxt(`mark.${domain}`).catch(() => [])
        const { serial } = await resolver.resolveSoa(domain)
        return texts[0]?.[0] === `${index}` && serial === index + 2
      })
    },
  }
}

async function announce(client: MusterClient, instance: ServiceInstance, layout: LayoutName): Promise<void> {
  const place = { prefix: '/services', domain: 'skydns.local', exposedPort: 80 }
  for (const { path, value } of registrationKeysOf(instance, [layout], place)) await client.set(path, value)
}

/** Node's resolver, asking this port alone. */
export function resolverAt(port: number): Resolver {
  const resolver = new Resolver({ timeout: ANSWER_MS_MAX, tries: 1 })
  resolver.setServers([`127.0.0.1:${port}`])
  return resolver
}

export interface QuestionOptions {
  readonly id?: number
  /** Bytes that the client takes, by EDNS. */
  readonly edns?: number
}

/** A packet with one question. */
export function questionPacket(name: string, type: RecordType, { id = 7, edns }: QuestionOptions = {}): Buffer {
  const option = { type: 'OPT', name: '.', udpPayloadSize: edns ?? 0, extendedRcode: 0, ednsVersion: 0 } as const
  return encode({
    ...{ type: 'query', id, flags: 0x100, questions: [{ type, name }] },
    additionals: edns === undefined ? [] : [{ ...option, flags: 0, flag_do: false, options: [] }],
  })
}

/** What comes back. @param isSilence undefined counts as an answer: a question that was sent after it was answered first. */
export async function overUdp(port: number, packet: Buffer, isSilence = false): Promise<Buffer | undefined> {
  const socket = createSocket('udp4')
  try {
    socket.connect(port, '127.0.0.1')
    await once(socket, 'connect')
    const answer = new Promise<Buffer | undefined>((done, failed) => {
      const timer = setTimeout(() => failed(new Error('no answer')), ANSWER_MS_MAX)
      socket.on('message', (reply: Buffer) => {
        clearTimeout(timer)
        done(isSilence && reply.subarray(LAST_HEAD).equals(LAST.subarray(LAST_HEAD)) ? undefined : reply)
      })
    })
    socket.send(packet)
    if (isSilence) socket.send(LAST)
    return await answer
  } finally {
    socket.close()
  }
}

/** Refused, and so sent back but for its head. */
const LAST = questionPacket('last.example', 'A')
const LAST_HEAD = 12

/** The same over TCP. */
export async function overTcp(port: number, packet: Buffer): Promise<Buffer> {
  const socket = connect({ port, host: '127.0.0.1' })
  try {
    const length = Buffer.alloc(2)
    length.writeUInt16BE(packet.length)
    socket.write(Buffer.concat([length, packet]))
    let read = Buffer.alloc(0)
    for await (const chunk of socket) {
      read = Buffer.concat([read, chunk as Buffer])
      if (read.length >= 2 && read.length >= 2 + read.readUInt16BE(0)) return read.subarray(2)
    }
    throw new Error('the connection ended without an answer')
  } finally {
    socket.destroy()
  }
}

/** Asks, and reads the answer. */
export async function askUdp(
  port: number,
  name: string,
  type: RecordType,
  options: QuestionOptions = {},
): Promise<DecodedPacket & { readonly bytes: number; readonly rcode: string }> {
  const reply = await overUdp(port, questionPacket(name, type, options))
  if (reply === undefined) throw new Error('no answer')
  return { ...(decode(reply) as DecodedPacket & { readonly rcode: string }), bytes: reply.length }
}
