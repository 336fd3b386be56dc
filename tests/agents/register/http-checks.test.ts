/** Tests the requests and TLS verification of HTTP checks, and how check results and errors are reported. */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { type CheckOptions, resolveCheck } from '../../../src/agents/register/checks/check.ts'
import { Checker } from '../../../src/agents/register/checks/checker.ts'
import { checkHttp } from '../../../src/agents/register/checks/http-check.ts'
import { type HttpCheckOptions, resolveHttpTarget } from '../../../src/agents/register/checks/http-target.ts'
import { parseCheckText } from '../../../src/agents/register/checks/kinds.ts'
import { Semaphore } from '../../../src/agents/register/semaphore.ts'
import { resolveService } from '../../../src/agents/register/service.ts'
import { readServices } from '../../../src/agents/register/services-file.ts'
import { checkOf } from '../../../src/agents/registrator/check-labels.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { eventually } from '../../support/eventually.ts'
import { scratchDir } from '../../support/scratch.ts'

const NOWHERE = { host: '127.0.0.1', port: 1 }

async function serve(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const own = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  const look = (http: string, options: HttpCheckOptions = {}) =>
    checkHttp(resolveHttpTarget(http, options, own), new AbortController().signal)
  return { own, look }
}

test('sends the configured method, headers, query and credentials, and passes on the listed statuses', async () => {
  const seen: IncomingMessage[] = []
  const { own, look } = await serve(
    createServer((request, response) => {
      seen.push(request)
      response.writeHead(401).end()
    }),
  )
  const options = { method: 'head', headers: { Host: 'shop.example', 'X-Key': 'k' }, status: '200-299,401' }
  expect(await look(`http://me:p%40ss@127.0.0.1:${own.port}/health?full=1`, options)).toEqual({
    status: 'passing',
    reason: 'status 401',
  })
  expect((await look('/', { user: 'me:p@ss', status: 204 })).status).toBe('critical')
  const authorization = `Basic ${btoa('me:p@ss')}`
  expect(seen.map(({ method, url, headers }) => ({ method, url, headers }))).toMatchObject([
    { method: 'HEAD', url: '/health?full=1', headers: { host: 'shop.example', 'x-key': 'k', authorization } },
    { method: 'GET', headers: { authorization } },
  ])
})

test("an HTTPS check verifies the certificate's name and CA unless skipVerify is set", async () => {
  const authority = new TestAuthority()
  const { cert, key } = authority.issue({ hosts: ['shop.example'] })
  const { own, look } = await serve(createSecureServer({ cert, key }, (_, response) => response.end()))
  const ca = join(await scratchDir(), 'ca.pem')
  await writeFile(ca, authority.cert.replaceAll('\n', '\r'))
  expect((await look('/', { serverName: 'shop.example', ca })).status).toBe('passing')
  expect((await look('/', { serverName: 'shop.example', ca: authority.cert })).status).toBe('passing')
  expect((await look(`https://127.0.0.1:${own.port}/`, { skipVerify: true })).status).toBe('passing')
  expect((await look('/', { ca })).reason).toBe('ERR_TLS_CERT_ALTNAME_INVALID')
  expect((await look('/', { serverName: 'other.example', ca })).output).toMatch(/does not match/)
  expect((await look('/', { serverName: 'shop.example' })).reason).toMatch(/unknown CA: give that CA with --check-ca/)
})

test.each<[CheckOptions | string, RegExp]>([
  ['htp://me:SECRET@host/', /"htp:\/\/…" is not a check/],
  [{ http: 'http://me:SECRET@/' }, /neither a URL nor a path/],
  [{ http: 'http://me:SECRET@host/', user: 'a:SECRET' }, /two logins/],
  [{ http: '/', user: 'SECRET' }, /USER:PASSWORD/],
  [{ http: '/', headers: { 'X-Key': 'SECRET\r\nOther: 1' } }, /character/],
  [{ http: '/', status: '299-200' }, /200 to 599/],
  [{ http: '/', method: 'GET /' }, /method/],
  [{ http: 'http://host/', skipVerify: true }, /needs a check with https/],
  [{ http: '/', serverName: '10.0.0.1' }, /host name/],
  [{ http: '/', ca: import.meta.filename }, /expected PEM/],
  [{ http: '/', ca: '/no/such/file' }, /cannot read the CA/],
  [{ tcp: true, status: 200 }, /for HTTP checks/],
])('the invalid check %j is rejected without revealing a secret', (check, message) => {
  const settle = () => resolveCheck(typeof check === 'string' ? parseCheckText(check) : check, NOWHERE)
  expect(settle).toThrow(message)
  expect(settle).not.toThrow(/SECRET/)
})

test('a services file and container labels accept the same check options', async () => {
  const path = join(await scratchDir(), 'services.yaml')
  const check =
    '{ http: /h, method: HEAD, headers: { X-V: 1.10 }, user: "a:b", status: [200, 204], serverName: s.example, skipVerify: true }'
  await writeFile(path, `- { name: web, port: 1, subnet: 127.0.0.0/8, check: ${check} }`)
  const [service] = await readServices(path, 30)
  const labels = {
    ...{ check_https: '/h', check_https_method: 'HEAD', check_headers: 'X-V: 1.10', check_user: 'a:b' },
    ...{ check_status: '200,204', check_tls_server_name: 's.example', check_tls_skip_verify: 'true' },
  }
  const rules = { defaultCheck: undefined, deregisterAfter: undefined, allowsCommands: false }
  const notes: string[] = []
  expect(resolveCheck(checkOf(labels, NOWHERE, rules, notes) ?? {}, NOWHERE)).toEqual(service?.check)
  expect(service?.check?.target).toMatchObject({
    url: 'https://127.0.0.1:1/h',
    headers: { 'x-v': '1.10' },
    skipVerify: true,
  })
  expect(notes).toEqual([])
  const bold = { check_https: '/h', check_https_method: 'DELETE', check_tls_ca: '/etc/passwd' }
  expect(checkOf(bold, NOWHERE, rules, notes)).toEqual({ http: 'https://127.0.0.1:1/h' })
  expect(notes).toEqual([expect.stringContaining('--allow-cmd-checks'), expect.stringContaining('cannot name files')])
})

test.each([
  ['services.json', '[{"check":{"user":"a:SECRET","x":y}}]'],
  ['services.toml', 'user = "a:SECRET"\nport = = 1'],
  ['services.yaml', '- check: { user: "a:SECRET" x ]'],
])('the error for a malformed %s does not quote its content', async (name, text) => {
  const path = join(await scratchDir(), name)
  await writeFile(path, text)
  const error = await readServices(path, 30).catch((failure: unknown) => inspect(failure, { depth: 5 }))
  expect(error).toContain('cannot read the services')
  expect(error).not.toContain('RET')
})

test('picks the host address by interface or subnet, and lists the available addresses if none matches', () => {
  const hostOf = (choice: object): string => resolveService({ name: 'web', port: 1, ...choice }, 30).instance.host
  expect([hostOf({ interface: 'lo' }), hostOf({ subnet: '127.0.0.0/8' })]).toEqual(['127.0.0.1', '127.0.0.1'])
  expect(() => hostOf({ interface: 'lo', subnet: '203.0.113.0/24' })).toThrow(
    /no address on "lo" in 203.*127\.0\.0\.1 on lo/,
  )
  expect(() => hostOf({ subnet: '10.0.0.0/33' })).toThrow(/ADDRESS\/BITS/)
  expect(() => hostOf({ subnet: '127.0.0.0/8', host: 'h' })).toThrow(/not both/)
})

test('reports a failure reason when it changes, and throttles reports if it changes constantly', async () => {
  let [looks, status] = [0, 500]
  const { own } = await serve(
    createServer((_, response) => {
      looks += 1
      response.writeHead(status === 0 ? 500 + (looks % 90) : status).end()
    }),
  )
  const told: { reason: string; atMs: number }[] = []
  const checker = new Checker(
    resolveCheck({ http: '/', interval: 0.01, timeout: 10 }, own),
    new Semaphore(1),
    ({ reason }) => {
      told.push({ reason, atMs: performance.now() })
    },
  )
  onTestFinished(() => checker.close())
  await eventually('many looks', () => looks > 10)
  expect(told.map(({ reason }) => reason)).toEqual(['status 500'])
  status = 0
  await eventually('two more reasons', () => told.length === 3)
  expect((told[2]?.atMs ?? 0) - (told[1]?.atMs ?? 0)).toBeGreaterThan(750)
})
