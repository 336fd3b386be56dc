/** Tests the keys that each layout writes for an instance, and how an instance is read back from them. */
import { describe, expect, test } from 'vitest'
import { parseLayouts, registrationKeysOf } from '../../src/catalog/layouts/keys.ts'
import type { LayoutName } from '../../src/catalog/layouts/layout.ts'
import { readInstance } from '../../src/catalog/layouts/services.ts'
import { makeInstance, renderRecord, type ServiceInstance } from '../../src/catalog/record.ts'

const place = { prefix: '/services', domain: 'Cluster.Local', exposedPort: 80 }
const api = makeInstance({ name: 'api', id: 'web1:api:80', host: '10.0.0.5', port: 32_768, ttl: 30 })

function shown(instance: ServiceInstance, ...layouts: readonly LayoutName[]): readonly string[] {
  return registrationKeysOf(instance, layouts, place).map(({ path, value, kind }) => `${kind} ${path} ${value}`)
}

describe('keys written for an instance', () => {
  test('the registrator layout writes the record under _meta first, then the address', () => {
    expect(shown(api, 'registrator')).toEqual([
      `instance /services/api/_meta/web1:api:80 ${renderRecord(api)}`,
      'instance /services/api/web1:api:80 10.0.0.5:32768',
    ])
  })

  test.each(['critical', 'draining'] as const)(
    'the registrator layout writes only the record, and no address, for a %s instance',
    (status) => {
      const paths = registrationKeysOf({ ...api, status }, ['registrator'], place).map(({ path }) => path)
      expect(paths).toEqual(['/services/api/_meta/web1:api:80'])
    },
  )

  test("the json layout writes the record as the value of the instance's key", () => {
    expect(shown(api, 'json')).toEqual([`instance /services/api/web1:api:80 ${renderRecord(api)}`])
  })

  test('the skydns2 layout writes the record under DNS labels below the reversed domain', () => {
    expect(shown(api, 'skydns2')).toEqual([`instance /skydns/local/cluster/api/web1-api-80 ${renderRecord(api)}`])
  })

  test('the skydns2 layout shortens long ids to distinct labels of at most 63 characters', () => {
    const label = (id: string): string =>
      registrationKeysOf({ ...api, id }, ['skydns2'], place)[0]
        ?.path.split('/')
        .at(-1) ?? ''
    const [a, b] = [label(`${'x'.repeat(80)}:1`), label(`${'x'.repeat(80)}:2`)]
    expect(a).not.toBe(b)
    expect(a).toMatch(/^[a-z0-9][a-z0-9-]{0,61}[a-z0-9]$/)
    expect(label(':::')).toMatch(/^[a-z0-9]+$/)
  })

  test('the backends layout writes one shared port key, and a key with a 12-character id per instance', () => {
    expect(shown(api, 'backends')).toEqual([
      'serviceWide /backends/api/port 80',
      expect.stringMatching(/^instance \/backends\/api\/[0-9a-f]{12} 10\.0\.0\.5:32768$/),
    ])
  })

  test('the vulcand layout writes a shared backend key and one server key per instance', () => {
    expect(shown(api, 'vulcand')).toEqual([
      'permanent /vulcand/backends/api/backend {"Type":"http"}',
      'instance /vulcand/backends/api/servers/web1:api:80 {"URL":"http://10.0.0.5:32768"}',
    ])
  })

  test('the traefik1 layout writes one directory per instance, with weight and url keys', () => {
    expect(shown({ ...api, host: '::1', attrs: { scheme: 'https' } }, 'traefik1')).toEqual([
      'directory /traefik/backends/api/servers/web1:api:80 ',
      'inDirectory /traefik/backends/api/servers/web1:api:80/weight 100',
      'inDirectory /traefik/backends/api/servers/web1:api:80/url https://[::1]:32768',
    ])
  })

  test('layouts other than registrator write no keys for a critical instance', () => {
    const all: readonly LayoutName[] = ['json', 'skydns2', 'backends', 'vulcand', 'traefik1']
    expect(registrationKeysOf({ ...api, status: 'critical' }, all, place)).toEqual([])
  })

  test('parseLayouts removes duplicates and rejects unknown or conflicting layouts', () => {
    expect(parseLayouts('registrator, skydns2,registrator')).toEqual(['registrator', 'skydns2'])
    expect(() => parseLayouts('consul')).toThrow(/expected one or more of registrator/)
    expect(() => parseLayouts('toString')).toThrow(/unknown layout/)
    expect(() => parseLayouts('json,registrator')).toThrow(/same keys/)
  })
})

describe('readInstance', () => {
  const meta = renderRecord({ ...api, tags: ['v2'] })

  test('combines an address with its metadata record', () => {
    expect(readInstance('api', api.id, '10.0.0.5:32768', meta)).toEqual({ ...api, tags: ['v2'] })
  })

  test('treats an address without a metadata record as a passing instance', () => {
    const read = readInstance('api', 'x', '[::1]:80', undefined)
    expect(read).toMatchObject({ host: '::1', port: 80, status: 'passing' })
  })

  test('prefers the address key to the address in the metadata record', () => {
    expect(readInstance('api', api.id, '10.0.0.9:1', meta)).toMatchObject({ host: '10.0.0.9', port: 1, tags: ['v2'] })
  })

  test('parses a record in the json layout', () => {
    expect(readInstance('api', api.id, renderRecord(api), undefined)).toEqual(api)
  })

  test('ignores a record without an address key unless its status is draining or critical', () => {
    expect(readInstance('api', api.id, undefined, meta)).toBeUndefined()
    expect(readInstance('api', api.id, undefined, renderRecord({ ...api, status: 'draining' }))?.status).toBe(
      'draining',
    )
  })

  test('returns undefined for a missing or invalid address, and ignores a malformed record', () => {
    expect(readInstance('api', 'x', undefined, undefined)).toBeUndefined()
    expect(readInstance('api', 'x', 'hello', undefined)).toBeUndefined()
    expect(readInstance('api', 'x', '10.0.0.1:80', 'broken')).toMatchObject({ host: '10.0.0.1', port: 80 })
  })
})
