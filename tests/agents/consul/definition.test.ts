/** Tests how the body of a Consul registration becomes a service and its checks, and what is refused. */
import { hostname } from 'node:os'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { assertCheckHosts } from '../../../src/agents/consul/check-hosts.ts'
import { parseDefinition } from '../../../src/agents/consul/definition.ts'
import { Refusal } from '../../../src/agents/consul/refusal.ts'

const LOCAL = { node: 'one', address: '10.0.0.7', isRemote: false }
const REMOTE = { node: '10.0.0.8', address: '10.0.0.8', isRemote: true }
const EVERY = { Interval: '10s' }

function parse(fields, machine = LOCAL) {
  return parseDefinition(JSON.stringify({ Name: 'shop', Port: 8080, ...fields }), machine, 30)
}

test("omitted fields get Consul's defaults, and the id in the store begins with the machine's name", () => {
  const { id, service, checks } = parse({ Check: { TCP: '10.0.0.7:8080', Interval: '10ms' } })
  expect(id).toBe('shop')
  expect(service.instance).toMatchObject({ id: 'one:shop', node: 'one', host: '10.0.0.7', weight: 100 })
  const probe = { intervalMs: 1000, timeoutMs: 10_000, rise: 1, fall: 1 }
  expect(checks).toMatchObject([{ id: 'service:shop', name: "Service 'shop' check", initialStatus: 'critical', probe }])
})

test('every spelling that clients send gives the same definition', () => {
  const plain = parse({ Meta: { a_B: '' }, Check: { TTL: '30s', DeregisterCriticalServiceAfter: '1h' } })
  const spellings = [
    { name: 'shop', port: 8080, meta: { a_B: '' }, check: { ttl: '30s', deregister_critical_service_after: '1h' } },
    {
      ...{ Name: 'shop', Port: 8080, Meta: { a_B: '' }, ID: null, Tags: null, Kind: '', Future: 1, Check: {} },
      ...{ Connect: { Native: false }, Namespace: 'default', Weights: { Passing: 0 } },
      Checks: [{ TTL: 30e9, DeregisterCriticalServiceAfter: '60m', Header: {}, Args: [], Script: null }],
    },
  ]
  for (const body of spellings) expect(parseDefinition(JSON.stringify(body), LOCAL, 30)).toEqual(plain)
  expect(plain.service.instance.attrs).toEqual({ a_B: '' })
})

test.for([
  [{ Name: '' }, 'Name: it is missing'],
  [{ Port: 0 }, 'Port: it is missing'],
  [{ Port: 70_000 }, 'is not a valid port'],
  [{ Name: '../config' }, 'it refers to another directory'],
  [{ ID: 'a/b' }, 'it contains a slash'],
  [{ Address: 'a@b' }, 'is not a host'],
  [{ Address: '0.0.0.0' }, 'callers cannot connect to 0.0.0.0'],
  [{ Address: '[::]' }, 'callers cannot connect to ::'],
  [{ Kind: 'connect-proxy' }, 'no service mesh'],
  [{ Connect: { SidecarService: {} } }, 'no service mesh'],
  [{ Namespace: 'team' }, 'only "default"'],
  [{ Check: { Args: ['true'], ...EVERY } }, 'Check.Args: the proxy runs no commands'],
  [{ Checks: [{ script: 'true', TTL: '1s' }] }, 'Checks[0].Script: the proxy runs no commands'],
  [{ Check: { docker_container_id: 'abc', TTL: '1s' } }, 'the proxy runs no commands'],
  [{ Check: { UDP: 'localhost:53', ...EVERY } }, 'use HTTP, TCP, GRPC or TTL'],
  [{ Check: { TTL: '1s', TCP: ':80', ...EVERY } }, 'exactly one of'],
  [{ Check: { TCP: ':80' } }, 'needs an Interval'],
  [{ Check: { TTL: 'soon' } }, 'Check.TTL: expected a duration'],
  [{ Check: { HTTP: 'file:///etc/passwd', ...EVERY } }, 'a URL with http or https'],
  [{ Check: { GRPC: '10.0.0.7:9000', GRPCUseTLS: true, ...EVERY } }, 'needs TLSServerName or TLSSkipVerify'],
  [{ Check: { HTTP: 'http://a/', Header: { A: ['b\r\nc: d'] }, ...EVERY } }, 'HTTP does not allow'],
  [{ Checks: Array(2).fill({ CheckID: 'a', TTL: '1s' }) }, 'the same CheckID'],
  [{ Checks: Array(17).fill({ TTL: '1s' }) }, 'at most 16'],
])('%j is refused', ([fields, message]) => {
  expect(() => parse(fields)).toThrow(message)
})

test('any body gives a definition or a refusal', async () => {
  const names = ['ID', 'Address', 'Port', 'Tags', 'Meta', 'TaggedAddresses', 'Weights', 'Checks', '__proto__']
  const checkNames = ['HTTP', 'TCP', 'GRPC', 'TTL', 'Interval', 'Timeout', 'Header', 'Method', 'TLSServerName']
  const value = fc.oneof(fc.jsonValue(), fc.constantFrom('10s', 'https://a:1/', 'a:1', 1e30))
  const fieldsOf = (all) => fc.dictionary(fc.constantFrom(...all), value, { maxKeys: 3 })
  const body = fc
    .tuple(fieldsOf(names), fieldsOf(checkNames))
    .map(([fields, Check]) => JSON.stringify({ Name: 'shop', Port: 80, Check, ...fields }))
  await fc.assert(
    fc.property(fc.oneof(body, fc.json(), fc.string()), (text) => {
      try {
        parseDefinition(text, LOCAL, 30)
      } catch (error) {
        expect(error).toBeInstanceOf(Refusal)
      }
    }),
  )
})

test.for([
  ['10.0.0.7', { HTTP: 'http://10.0.0.7:9090/health' }, LOCAL, true],
  ['Shop.example', { TCP: 'shop.EXAMPLE:80' }, LOCAL, true],
  [hostname(), { HTTP: 'http://localhost:8080/' }, LOCAL, true],
  ['127.0.0.1', { GRPC: ':9000/shop.Orders' }, LOCAL, true],
  ['fd00::7', { HTTP: 'http://[fd00::7]/' }, LOCAL, true],
  ['10.0.0.7', { HTTP: 'http://10.0.0.9/' }, LOCAL, false],
  ['10.0.0.7', { HTTP: 'http://10.0.0.7@10.0.0.9/' }, LOCAL, false],
  ['192.0.2.1', { TCP: 'localhost:22' }, LOCAL, false],
  ['192.0.2.1', { GRPC: '192.0.2.2:9000' }, LOCAL, false],
  ['10.0.0.8', { TCP: '10.0.0.8:80' }, REMOTE, true],
  ['10.0.0.9', { TCP: '10.0.0.9:80' }, REMOTE, false],
  ['localhost', { HTTP: 'http://localhost/' }, REMOTE, false],
  ['10.0.0.8', { HTTP: 'http://127.0.0.1/' }, REMOTE, false],
  ['10.0.0.9', { TTL: '1s' }, REMOTE, true],
])('at the address %s, the check %j of %j is allowed: %s', async ([Address, check, machine, isAllowed]) => {
  const verdict = assertCheckHosts(parse({ Address, Check: { ...check, ...EVERY } }, machine), machine)
  await (isAllowed ? expect(verdict).resolves.toBeUndefined() : expect(verdict).rejects.toBeInstanceOf(Refusal))
})

test("the checks of another machine connect to the caller's address, whatever its name resolves to later", () => {
  const Checks = [{ HTTP: 'https://shop.example:8443/up' }, { TCP: 'shop.example:80' }, { GRPC: 'shop.example:90/a' }]
  const { checks } = parse({ Checks: Checks.map((check) => ({ ...check, ...EVERY })) }, REMOTE)
  expect(checks.map(({ probe }) => probe.target)).toMatchObject([
    { url: 'https://10.0.0.8:8443/up', serverName: 'shop.example', headers: { host: 'shop.example:8443' } },
    { host: '10.0.0.8', port: 80 },
    { host: '10.0.0.8', port: 90, service: 'a' },
  ])
})
