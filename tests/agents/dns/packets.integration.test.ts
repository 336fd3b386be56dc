/** Tests DNS packets as resolvers expect them (sizes, truncation, response codes), and that malformed input does no harm. */

import { decode, encode } from 'dns-packet'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Forwarder } from '../../../src/agents/dns/forward.ts'
import { parseQuestion } from '../../../src/agents/dns/question.ts'
import { encodeRecord } from '../../../src/agents/dns/record.ts'
import { RecordSet } from '../../../src/agents/dns/record-set.ts'
import { Responder } from '../../../src/agents/dns/responder.ts'
import type { Zone } from '../../../src/agents/dns/zone.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { askUdp, overTcp, overUdp, questionPacket, startDnsRig } from '../../support/dns-rig.ts'
import { cases } from '../../support/search.ts'

/** A service with so many instances. */
async function crowd(count: number) {
  const rig = await startDnsRig()
  const places = Array.from({ length: count }, (_, at) => at)
  await Promise.all(places.map((at) => rig.direct.set(`/services/crowd/${at}`, `10.0.${at >> 8}.${at & 255}:80`)))
  await rig.settled()
  return rig
}

test("an oversized answer is truncated to the client's UDP size with TC set, and is complete over TCP", async () => {
  const { port, resolver } = await crowd(200)
  const plain = await askUdp(port, 'crowd.service.muster', 'A')
  expect([plain.flag_tc, plain.bytes <= 512, (plain.answers ?? []).length > 25]).toEqual([true, true, true])
  const large = await askUdp(port, 'crowd.service.muster', 'A', { edns: 2048 })
  expect([large.flag_tc, large.bytes > 2030, large.bytes <= 2048]).toEqual([true, true, true])
  const offered = await askUdp(port, 'crowd.service.muster', 'SRV', { edns: 16_384 })
  expect([offered.flag_tc, offered.answers?.length]).toEqual([false, 200])
  const whole = decode(await overTcp(port, questionPacket('crowd.service.muster', 'A')))
  expect([whole.flag_tc, whole.answers?.length]).toEqual([false, 200])
  // As clients do it by themselves.
  expect(new Set(await resolver.resolve4('crowd.service.muster')).size).toBe(200)
})

test.each(['A', 'SRV'] as const)(
  'a truncated %s answer has the same records each time, in varying order',
  async (type) => {
    const { port } = await crowd(100)
    const [subsets, firsts] = [new Set<string>(), new Set<string>()]
    for (let asked = 0; asked < 20; asked += 1) {
      const { answers = [], flag_tc } = await askUdp(port, 'crowd.service.muster', type, { edns: 1232 })
      const records = answers.map((record) => JSON.stringify(record))
      expect(flag_tc).toBe(true)
      firsts.add(records[0] as string)
      subsets.add(records.toSorted().join())
    }
    expect([subsets.size, firsts.size > 1]).toEqual([1, true])
  },
)

test('additional records of an SRV answer are dropped first, without setting TC', async () => {
  const { port } = await crowd(10)
  const { answers, additionals, flag_tc } = await askUdp(port, 'crowd.service.muster', 'SRV')
  expect([answers?.length, flag_tc]).toEqual([10, false])
  expect(additionals?.length).toBeLessThan(10)
})

test('preserves the case of a name, adds an SOA to negative answers, and refuses names outside the zone', async () => {
  const { port, announce, settled } = await startDnsRig()
  await announce('web', 'a')
  await settled()
  const found = await askUdp(port, 'wEb.SerVice.mUSTER', 'A')
  expect(found).toMatchObject({
    flag_aa: true,
    flag_ra: false,
    questions: [{ name: 'wEb.SerVice.mUSTER' }],
    answers: [{ name: 'wEb.SerVice.mUSTER', data: '10.0.0.5' }],
  })
  const soa = { type: 'SOA', name: 'muster', ttl: 5, data: { minimum: 5 } }
  const noData = await askUdp(port, 'web.service.muster', 'AAAA')
  expect(noData).toMatchObject({ rcode: 'NOERROR', answers: [], authorities: [soa] })
  const noName = await askUdp(port, 'shop.service.muster', 'A')
  expect(noName).toMatchObject({ rcode: 'NXDOMAIN', answers: [], authorities: [soa] })
  expect(await askUdp(port, 'example.com', 'A')).toMatchObject({ rcode: 'REFUSED', flag_aa: false, answers: [] })
  expect(await askUdp(port, 'notmuster', 'A')).toMatchObject({ rcode: 'REFUSED' })
})

test('ignores responses, and returns NOTIMP for other opcodes and BADVERS for other EDNS versions', async () => {
  const { port } = await startDnsRig()
  const answer = encode({ type: 'response', id: 7, questions: [{ type: 'A', name: 'web.service.muster' }] })
  expect(await overUdp(port, answer, true)).toBeUndefined()
  const update = questionPacket('muster', 'SOA')
  update.writeUInt16BE(5 << 11, 2)
  expect((await overUdp(port, update))?.readUInt16BE(2)).toBe(0x8000 | (5 << 11) | 4)
  const future = questionPacket('web.service.muster', 'A', { edns: 1232 })
  // The version of EDNS, six bytes before the end.
  future.writeUInt8(1, future.length - 5)
  expect(decode((await overUdp(port, future)) as Buffer).additionals).toMatchObject([{ type: 'OPT', extendedRcode: 1 }])
})

/** Answers as a server would whose every name has an answer of 64 KiB. */
function responder(): Responder {
  const records = Array.from({ length: 4_000 }, (_, at) => ({
    bytes: encodeRecord({ type: 'A', name: '.', ttl: 1, data: `10.0.${at >> 8}.${at & 255}` }),
  }))
  const answer = { rcode: 0, sets: [new RecordSet(records)] }
  const zone: Pick<Zone, 'domainOf' | 'resolve'> = { domainOf: () => 'muster', resolve: () => answer }
  return new Responder({ zone: zone as Zone, forwarder: new Forwarder([]), log: { ...SILENT_LOG, warn: fail } })
}

function fail(fields: object): never {
  throw new Error(`a fault of ours: ${JSON.stringify(fields)}`)
}

const questions = fc
  .tuple(fc.array(fc.string({ minLength: 1, maxLength: 12 }), { maxLength: 5 }), fc.option(fc.nat(0xffff)))
  .map(([labels, edns]) => questionPacket(labels.join('.'), 'A', edns === null ? {} : { edns }))

/** A question with some of its bytes changed, cut or added to. */
const damaged = fc
  .tuple(
    questions,
    fc.array(fc.tuple(fc.nat(300), fc.nat(255)), { maxLength: 6 }),
    fc.nat(300),
    fc.uint8Array({ maxLength: 40 }),
  )
  .map(([packet, changes, length, more]) => {
    const bytes = Buffer.concat([packet, more])
    for (const [at, byte] of changes) if (at < bytes.length) bytes[at] = byte
    return bytes.subarray(0, length === 0 ? undefined : length)
  })

test('arbitrary packets never cause an error, and clients on public addresses get at most 512 bytes', async () => {
  const server = responder()
  const packets = fc.oneof(
    fc.uint8Array({ maxLength: 600 }).map((bytes) => Buffer.from(bytes)),
    questions,
    damaged,
  )
  await fc.assert(
    fc.property(
      packets,
      fc.constantFrom('203.0.113.7', '10.0.0.7', '2001:db8::1', '::ffff:10.0.0.7'),
      (packet, from) => {
        const reply = server.respond(packet, from, false)
        if (reply === undefined) return
        if (reply instanceof Promise) throw new Error('nobody was to be asked')
        const rejectsAdminFolder = from === '203.0.113.7' || from === '2001:db8::1'
        const read = parseQuestion(packet)
        expect(reply.length).toBeLessThanOrEqual(rejectsAdminFolder ? 512 : Math.max(512, read?.edns?.bytesMax ?? 0))
        // Only who asks a whole question gets more than what was sent.
        if ((reply.readUInt8(3) & 0xf) !== 0) expect(reply.length).toBeLessThanOrEqual(packet.length)
        expect(reply.readUInt16BE(0)).toBe(packet.readUInt16BE(0))
        decode(reply)
      },
    ),
    { numRuns: cases(5_000) },
  )
})

test('the server keeps working after receiving garbage over UDP and TCP', async () => {
  const { port, resolver, announce, settled } = await startDnsRig()
  await announce('web', 'a')
  await settled()
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 600 }), async (bytes) => {
      const reply = await overUdp(port, Buffer.from(bytes), true)
      expect((reply ?? '').length).toBeLessThanOrEqual(bytes.length)
    }),
    { numRuns: 50 },
  )
  const long = Buffer.alloc(5_000)
  await expect(overTcp(port, long)).rejects.toThrow()
  expect(await resolver.resolve4('web.service.muster')).toEqual(['10.0.0.5'])
})
