/** Tests the parsing of service files, registry URIs and durations, and the default settings. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { resolveService } from '../../../src/agents/register/service.ts'
import { readServices } from '../../../src/agents/register/services-file.ts'
import { parseRegistry } from '../../../src/agents/registrator/registry-uri.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { parseSeconds } from '../../../src/platform/duration.ts'
import { scratchDir } from '../../support/scratch.ts'

async function read(name: string, text: string) {
  const path = join(await scratchDir(), name)
  await writeFile(path, text)
  return readServices(path, 30, 'h1')
}

describe('a services file', () => {
  const full = {
    ...{
      name: 'Web',
      port: 80,
      host: '10.0.0.1',
      tags: ['a'],
      attrs: { region: 'eu', shard: 2 },
      weight: 5,
      priority: 1,
    },
    check: {
      http: '/health',
      interval: '5s',
      timeout: 1,
      rise: 2,
      fall: 3,
      'initial-status': 'passing',
      deregisterAfter: '1m',
    },
  }

  test('keeps tags and attributes verbatim, even where YAML would read a number or a boolean', async () => {
    const text =
      'services: [{name: a, port: 1, host: h, tags: [1.0, No, " x y "], attrs: {version: 1.10, build: 007, commit: 12e4567, on: True, to: }}]'
    const attrs = { version: '1.10', build: '007', commit: '12e4567', on: 'True', to: '' }
    expect(await read('services.yaml', text)).toMatchObject([
      { instance: { port: 1, tags: ['1.0', 'No', ' x y '], attrs } },
    ])
    const json =
      '[{"name":"a","port":1,"host":"h","tags":[1.10],"attrs":{"version":1.10,"build":12345678901234567890}}]'
    expect(await read('services.json', json)).toMatchObject([
      { instance: { port: 1, tags: ['1.10'], attrs: { version: '1.10', build: '12345678901234567890' } } },
    ])
  })

  test('keeps aliased and merged attributes verbatim, while an alias used as a port is still a number', async () => {
    const text = `port: &port 080
x: &x {build: 007}
services: [{name: a, port: *port, host: h, tags: [*port], attrs: {<<: *x, version: 1.10}}, {name: b, port: 2, attrs: *x}]`
    expect(await read('services.yaml', text)).toMatchObject([
      { instance: { port: 80, tags: ['080'], attrs: { build: '007', version: '1.10' } } },
      { instance: { attrs: { build: '007' } } },
    ])
  })

  test('accepts HOST:PORT as the host, and advertises that port', async () => {
    const text = '[{name: a, host: "10.0.0.7:5432"}, {name: b, port: 80, host: "[::1]:8080", check: tcp}]'
    expect(await read('services.yaml', text)).toMatchObject([
      { instance: { id: 'h1:a:5432', host: '10.0.0.7', port: 5_432 } },
      { instance: { id: 'h1:b:80', host: '::1', port: 8_080 }, exposedPort: 80, check: { target: { port: 8_080 } } },
    ])
  })

  test('lets hundreds of services share a check through a YAML alias', async () => {
    const many = Array.from({ length: 300 }, (_, at) => `  - {name: s${at}, port: 1, host: h, check: *c}`)
    const services = await read('services.yaml', `x: &c {tcp: true}\nservices:\n${many.join('\n')}`)
    expect(services).toHaveLength(300)
    expect(services.at(-1)).toMatchObject({ check: {} })
  })

  test('supports YAML merge keys for fields that services share', async () => {
    const text =
      'x: &web {host: h, port: 80, tags: [v2]}\nservices:\n  - {<<: *web, name: a}\n  - {<<: *web, name: b, port: 81}\n'
    expect(await read('services.YAML', text)).toMatchObject([
      { instance: { name: 'a', port: 80, tags: ['v2'] } },
      { instance: { name: 'b', port: 81, tags: ['v2'] } },
    ])
  })

  test('may start with a byte-order mark, and is rejected if it is not UTF-8', async () => {
    expect(await read('services.json', '\ufeff[{"name":"a","port":1,"host":"h"}]')).toHaveLength(1)
    const path = join(await scratchDir(), 'services.yaml')
    await writeFile(path, Buffer.from('services:\n  - {name: gr\xfcn, port: 1}', 'latin1'))
    await expect(readServices(path, 30)).rejects.toThrow(/services\.yaml": line 2 is not UTF-8; save it as UTF-8$/)
  })

  test.each([
    ['services.json', JSON.stringify({ services: [full] })],
    ['services.yaml', JSON.stringify([full])],
    [
      'services.toml',
      '[[services]]\nname="Web"\nport=80\nhost="10.0.0.1"\ntags=["a"]\nattrs={region="eu",shard=2}\nweight=5\npriority=1\n' +
        '[services.check]\nhttp="/health"\ninterval="5s"\ntimeout=1\nrise=2\nfall=3\n"initial-status"="passing"\nderegisterAfter="1m"\n',
    ],
  ])('is parsed with all its fields from %s', async (name, text) => {
    const services = await read(name, text)
    expect(services).toMatchObject([
      {
        instance: {
          name: 'Web',
          id: 'h1:Web:80',
          host: '10.0.0.1',
          port: 80,
          tags: ['a'],
          attrs: { region: 'eu', shard: '2' },
          weight: 5,
          priority: 1,
        },
        exposedPort: 80,
        check: {
          ...{
            target: { kind: 'http', url: 'http://10.0.0.1:80/health' },
            intervalMs: 5_000,
            timeoutMs: 1_000,
            rise: 2,
            fall: 3,
          },
          ...{ initialStatus: 'passing', deregisterAfterMs: 60_000 },
        },
      },
    ])
  })

  test.each([
    ['services: 7', /list "services"/],
    ['- 7', /services\[0\]: expected a map/],
    ['- {name: a}', /needs a name and a port/],
    ['- {name: a, port: "x"}', /port: expected a number/],
    ['- {name: a, port: 1, prot: udp}', /unknown field "prot"/],
    ['- {name: a, port: 1, check: {htp: /}}', /unknown field "htp"/],
    ['- {name: a, port: 1, check: {http: /, interval: soon}}', /check.interval: expected a duration/],
    ['- {name: a, port: 1, tags: a}', /tags: expected a list/],
    ['- {name: _a, port: 1}', /hide/],
    ['- {name: a, port: 1}\n- {name: a, port: 1}', /listed twice/],
    ['"', /cannot read/],
  ])('is rejected with a reason if it is invalid: %s', async (text, reason) => {
    await expect(read('services.yaml', text)).rejects.toMatchObject({
      code: 'MUSTER_REGISTER_BAD_FILE',
      message: expect.stringMatching(reason),
    })
  })

  test('is named in the error if it does not exist', async () => {
    await expect(readServices('/no/such/file.yaml', 30)).rejects.toThrow(/"\/no\/such\/file.yaml"/)
  })
})

describe('registrator URIs', () => {
  test.each([
    ['etcd://10.0.0.1:2379/services', 'registrator', ['http://10.0.0.1:2379'], '/services', undefined],
    ['etcds://a,b:1/x/y/', 'registrator', ['https://a:2379', 'https://b:1'], '/x/y', undefined],
    ['etcd://', 'registrator', [], '/', undefined],
    ['etcd://h:1', 'registrator', ['http://h:1'], '/', undefined],
    ['ETCD://h:1//a//b%20c/?x=1', 'registrator', ['http://h:1'], '/a/b c', undefined],
    ['etcd:///services', 'registrator', [], '/services', undefined],
    ['skydns2://h:1/cluster.local', 'skydns2-plain', ['http://h:1'], undefined, 'cluster.local'],
    ['skydns2://h:1/', 'skydns2-plain', ['http://h:1'], undefined, undefined],
  ])('parses %s into layout, endpoints, prefix and domain', (text, layout, endpoints, prefix, domain) => {
    expect(parseRegistry(text)).toEqual({ layout, endpoints, prefix, domain })
  })

  test('rejects the scheme of an unsupported store', () => {
    expect(() => parseRegistry('consul://h:1/x')).toThrow(/etcd:\/\//)
  })
})

test("durations are parsed as seconds or in Go's duration syntax", () => {
  expect(['15', '1.5', '15s', '1m30s', '500ms', '2h'].map(parseSeconds)).toEqual([15, 1.5, 15, 90, 0.5, 7_200])
  expect(['', 's', '1x', '-1', '1 m'].map(parseSeconds)).toEqual([
    undefined,
    undefined,
    undefined,
    undefined,
    undefined,
  ])
})

describe('registration settings', () => {
  test('have the defaults of the specification', () => {
    expect(resolveRegistrationOptions({})).toEqual({
      ...{
        ttl: 30,
        refreshMs: 10_000,
        resyncMs: 60_000,
        layouts: ['registrator'],
        prefix: '/services',
        domain: 'skydns.local',
      },
    })
    expect(resolveRegistrationOptions({ ttl: 9, resync: 0, prefix: '/a/' })).toMatchObject({
      refreshMs: 3_000,
      resyncMs: Number.POSITIVE_INFINITY,
      prefix: '/a',
    })
  })

  test.each([
    { ttl: 29, refresh: 10 },
    { ttl: 0 },
    { ttl: 1.5 },
    { refresh: 0 },
    { resync: -1 },
    { prefix: 'x' },
    { prefix: '/a/../b' },
  ])('are rejected if invalid: %j', (options) => {
    expect(() => resolveRegistrationOptions(options)).toThrow(
      expect.objectContaining({ code: 'MUSTER_REGISTER_BAD_SETTINGS' }),
    )
  })

  test('derive a missing host and id of a service from this machine', () => {
    const { instance } = resolveService({ name: 'dns', port: 53, proto: 'udp' }, 30, 'h1')
    expect(instance.id).toBe('h1:dns:53:udp')
    expect(instance.host).toMatch(/^[0-9a-f.:]+$/)
  })
})
