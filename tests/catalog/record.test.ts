/** Tests instance records, service names, instance ids and addresses. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { formatAddress, instanceId, parseAddress, serviceName } from '../../src/catalog/names.ts'
import { makeInstance, parseRecord, renderRecord, type ServiceInstance } from '../../src/catalog/record.ts'

const plain = { name: 'api', id: 'web1:api:80', host: '10.0.0.5', port: 32_768, ttl: 30 }

const instances: fc.Arbitrary<ServiceInstance> = fc.record({
  name: fc.constant('api'),
  id: fc.constant('i'),
  host: fc.constantFrom('10.0.0.5', '::1', 'host.example'),
  port: fc.integer({ min: 1, max: 65_535 }),
  proto: fc.constantFrom('tcp', 'udp'),
  tags: fc.array(fc.string(), { maxLength: 5 }),
  attrs: fc.dictionary(
    fc.string().filter((key) => key !== '__proto__'),
    fc.string(),
    { maxKeys: 5 },
  ),
  status: fc.constantFrom('passing', 'warning', 'critical', 'draining'),
  since: fc.constantFrom('', '2030-01-01T00:00:00Z'),
  weight: fc.integer({ min: 0, max: 65_535 }),
  priority: fc.integer({ min: 0, max: 65_535 }),
  text: fc.string(),
  ttl: fc.integer({ min: 1, max: 1000 }),
  agent: fc.string(),
})

describe('instance records', () => {
  test('a record survives a round trip through renderRecord and parseRecord', async () => {
    await fc.assert(
      fc.property(instances, (instance) => {
        expect(parseRecord('api', 'i', renderRecord(instance))).toEqual({ ...instance, attrs: { ...instance.attrs } })
      }),
    )
  })

  test("renderRecord writes the SkyDNS fields and muster's own fields in a fixed order", () => {
    const text = renderRecord(makeInstance({ ...plain, tags: ['v2', 'eu'], attrs: { region: 'eu' } }))
    expect(text).toBe(
      '{"host":"10.0.0.5","port":32768,"priority":10,"weight":100,"text":"","ttl":30,"id":"web1:api:80","name":"api",' +
        '"proto":"tcp","tags":["v2","eu"],"attrs":{"region":"eu"},"status":"passing","since":"","agent":"","v":1}',
    )
  })

  test('parseRecord tolerates unknown fields, and optional fields that are missing or invalid', () => {
    const read = parseRecord(
      'api',
      'x',
      '{"host":"h","port":1,"new":{"a":1},"tags":[1,"a"],"attrs":{"b":2,"c":"d"},"weight":-1}',
    )
    expect(read).toMatchObject({
      name: 'api',
      id: 'x',
      host: 'h',
      port: 1,
      tags: ['a'],
      attrs: { c: 'd' },
      weight: 100,
      status: 'passing',
    })
  })

  test.each(['', 'x', '[]', 'null', '{}', '{"host":"","port":1}', '{"host":"h","port":0}', '{"host":"h","port":"80"}'])(
    'parseRecord returns undefined for the invalid record %s',
    (text) => expect(parseRecord('api', 'x', text)).toBeUndefined(),
  )

  test('an oversized record is rejected when it is created and when it is parsed', () => {
    const attrs = { a: 'x'.repeat(70_000) }
    expect(() => makeInstance({ ...plain, attrs })).toThrow(/longer than/)
    expect(parseRecord('api', 'x', JSON.stringify({ ...plain, attrs }))).toBeUndefined()
  })

  test('makeInstance rejects an invalid port, host or weight, and too many tags', () => {
    expect(() => makeInstance({ ...plain, port: 0 })).toThrow(/not a valid port/)
    expect(() => makeInstance({ ...plain, host: 'a b' })).toThrow(/not a valid host/)
    expect(() => makeInstance({ ...plain, weight: 1.5 })).toThrow(/weight/)
    expect(() => makeInstance({ ...plain, tags: new Array(257).fill('t') })).toThrow(/tags/)
  })
})

describe('service names, instance ids and addresses', () => {
  test.each(['cAdvisor', 'production/api', 'CustomerDB', 'nginx@sha256', 'My App', 'a%20b', 'grün'])(
    'keeps the service name %s unchanged',
    (name) => expect(serviceName(name)).toBe(name),
  )

  test('removes leading, trailing and repeated slashes from a service name', () => {
    expect(serviceName('/a//b/')).toBe('a/b')
  })

  test('allows a leading underscore or a slash with asWritten, but still rejects the reserved name _meta', () => {
    expect(serviceName('_hidden', { asWritten: true })).toBe('_hidden')
    expect(instanceId('a/b', { asWritten: true })).toBe('a/b')
    expect(() => serviceName('web/_meta', { asWritten: true })).toThrow(/reserved/)
    expect(() => instanceId('_meta', { asWritten: true })).toThrow(/reserved/)
  })

  test.each(['', '/', '_hidden', 'a/_b', '.', '..', 'a/../b', 'x'.repeat(300)])(
    'rejects the service name "%s"',
    (name) => {
      expect(() => serviceName(name)).toThrow(expect.objectContaining({ code: 'MUSTER_REGISTER_BAD_INSTANCE' }))
    },
  )

  test.each(['a/b', '_a', '', 'a\nb'])('rejects the instance id "%s"', (id) => {
    expect(() => instanceId(id)).toThrow(expect.objectContaining({ code: 'MUSTER_REGISTER_BAD_INSTANCE' }))
  })

  test.each(['10.0.0.1:80', '[::1]:8080', 'host.example:1'])(
    'parses the address %s and formats it back unchanged',
    (text) => {
      expect(formatAddress(parseAddress(text) ?? { host: '', port: 0 })).toBe(text)
    },
  )

  test.each(['', 'host', 'host:0', 'host:65536', '::1:80', 'a/b:80', ':80'])(
    'rejects the invalid address "%s"',
    (text) => {
      expect(parseAddress(text)).toBeUndefined()
    },
  )
})
