/** Tests gRPC checks against servers made with node:http2. `tests/clients/go.test.ts` checks a server of grpc-go. */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer as createHttpServer } from 'node:http'
import { createSecureServer, createServer } from 'node:http2'
import { createServer as createHttpsServer } from 'node:https'
import { createServer as createTcpServer } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { resolveCheck } from '../../../src/agents/register/checks/check.ts'
import { checkName, parseCheckText, probe, usesInstanceAddress } from '../../../src/agents/register/checks/kinds.ts'
import { readServices } from '../../../src/agents/register/services-file.ts'
import { checkOf, declaresCheck } from '../../../src/agents/registrator/check-labels.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir, testSignal } from '../../support/scratch.ts'

const INSTANCE = { host: '127.0.0.1', port: 1 }
const GRPC_HEADERS = { ':status': 200, 'content-type': 'application/grpc' }
const SERVING = '00 00000002 0801'
const RULES = { defaultCheck: undefined, deregisterAfter: undefined, allowsCommands: false }

const authority = new TestAuthority()
const { cert, key } = authority.issue({ hosts: ['billing.example'] })
const TLS = { serverName: 'billing.example', ca: authority.cert }

const bytesOf = (hex) => Buffer.from(hex.replaceAll(' ', ''), 'hex')

/** Returns a handler of streams that sends a body, and a status in the trailers. */
const answer =
  (hex, trailers = { 'grpc-status': '0' }) =>
  (stream) => {
    stream.respond(GRPC_HEADERS, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers(trailers)).end(bytesOf(hex))
  }

/** Returns a handler of streams that fails the call at once, with no body and no trailers. */
const refuse = (code) => (stream) =>
  stream.respond({ ...GRPC_HEADERS, 'grpc-status': code, 'grpc-message': 'SECRET' }, { endStream: true })

function grpcServer(onStream, server = createServer()) {
  return server.on('stream', (stream) => stream.on('error', () => {})).on('stream', onStream)
}

/** Returns a function that probes the server once. The test ends only when each probe has closed its connection. */
async function serve(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => new Promise((done) => server.close(done)))
  const address = { host: '127.0.0.1', port: server.address().port }
  return (options = {}, signal = testSignal()) =>
    probe(resolveCheck({ grpc: true, ...options }, address).target, signal)
}

test('a probe calls Health/Check with the name of the service and the headers, and passes on SERVING', async () => {
  const calls = []
  const check = await serve(
    grpcServer(async (stream, headers) => {
      calls.push({ headers, body: await buffer(stream.iterator({ destroyOnReturn: false })) })
      answer(SERVING)(stream)
    }),
  )
  expect(await check({ grpc: '/a.B', headers: { 'X-Key': 'k' } })).toEqual({ status: 'passing', reason: 'SERVING' })
  expect(calls).toMatchObject([
    {
      headers: {
        ':method': 'POST',
        ':path': '/grpc.health.v1.Health/Check',
        'content-type': 'application/grpc',
        te: 'trailers',
        'x-key': 'k',
      },
      body: bytesOf('00 00000005 0a03 612e42'),
    },
  ])
})

test('a probe skips the fields of a response that it does not know', async () => {
  const check = await serve(grpcServer(answer('00 00000007 120178 0801 1802')))
  expect((await check()).status).toBe('passing')
})

test.each([
  ['NOT_SERVING', answer('00 00000002 0802'), /says NOT_SERVING: see its log/],
  ['an empty message', answer('00 00000000'), /says UNKNOWN/],
  ['SERVICE_UNKNOWN', answer('00 00000002 0803'), /correct the name/],
  ['NOT_FOUND', refuse('5'), /correct the name/],
  ['UNIMPLEMENTED', refuse('12'), /register grpc.health.v1.Health/],
  ['UNAUTHENTICATED', refuse('16'), /--check-header/],
  ['SERVING and then an error', answer(SERVING, { 'grpc-status': '14' }), /^gRPC status 14/],
  ['SERVING without a status', answer(SERVING, {}), /not a response of/],
  ['no message', refuse('0'), /not a response of/],
  ['a wrong length', answer('00 00000003 0801'), /not a response of/],
  ['a compressed message', answer('01 00000002 0801'), /not a response of/],
  ['a truncated field', answer('00 00000004 0801 1205'), /not a response of/],
  ['plain HTTP/2', (stream) => stream.respond({ ':status': 404 }, { endStream: true }), /HTTP status 404.*HTTP check/],
  ['a reset of the stream', (stream) => stream.close(2), /^no gRPC answer/],
  ['a closed stream', (stream) => stream.close(), /^no gRPC answer/],
])('a server that answers with %s is critical, and the reason has advice', async (_, onStream, reason) => {
  const check = await serve(grpcServer(onStream))
  const result = await check()
  expect(result).toMatchObject({ status: 'critical', reason: expect.stringMatching(reason) })
  expect(JSON.stringify(result)).not.toContain('SECRET')
})

test('a probe stops reading a response that exceeds the limit, and fails', async () => {
  const check = await serve(
    grpcServer((stream) => {
      stream.respond(GRPC_HEADERS)
      stream.write(Buffer.alloc(4097))
    }),
  )
  expect((await check()).reason).toMatch(/not a response of/)
})

test.each([
  ['HTTP/1.1', () => createHttpServer(), {}, /^no gRPC answer/],
  ['HTTP/1.1 over TLS', () => createHttpsServer({ cert, key }), TLS, /^no gRPC answer.*kind of check$/],
  ['nothing', () => createTcpServer((socket) => socket.resume().end()), {}, /^no gRPC answer/],
  ['TLS that the check lacks', () => createSecureServer({ cert, key }), {}, /If it uses TLS.*--check-ca/],
  ['no TLS', () => createServer(), TLS, /does not use TLS/],
  ['mutual TLS', () => createSecureServer({ cert, key, requestCert: true }), TLS, /client certificate/],
])('a server that speaks %s is critical, and the reason has advice', async (_, create, options, reason) => {
  const check = await serve(create())
  expect(await check(options)).toMatchObject({ status: 'critical', reason: expect.stringMatching(reason) })
})

test('a probe of a closed port reports the refused connection', async () => {
  const { target } = resolveCheck({ grpc: `:${await freePort()}` }, INSTANCE)
  expect(await probe(target, testSignal())).toMatchObject({ status: 'critical', reason: 'ECONNREFUSED' })
})

test('a probe that times out during the call or the TLS handshake closes its connection', async () => {
  const duringCall = new AbortController()
  const silent = await serve(grpcServer(() => duringCall.abort()))
  expect(await silent({}, duringCall.signal)).toEqual({ status: 'critical', reason: 'no answer in time' })

  const duringHandshake = new AbortController()
  const mute = await serve(createTcpServer((socket) => socket.on('data', () => duringHandshake.abort())))
  expect(await mute(TLS, duringHandshake.signal)).toEqual({ status: 'critical', reason: 'no answer in time' })
})

test("a check with TLS verifies the certificate's name and CA unless skipVerify is set", async () => {
  const check = await serve(grpcServer(answer(SERVING), createSecureServer({ cert, key })))
  expect((await check(TLS)).status).toBe('passing')
  expect((await check({ skipVerify: true })).status).toBe('passing')
  expect((await check({ ca: TLS.ca })).reason).toBe('ERR_TLS_CERT_ALTNAME_INVALID')
  expect((await check({ serverName: TLS.serverName })).reason).toMatch(/unknown CA/)
})

test.each([
  ['grpc', 'grpc://127.0.0.1:1', true],
  ['grpc/shop.Orders', 'grpc://127.0.0.1:1/shop.Orders', true],
  ['grpc://:9000', 'grpc://127.0.0.1:9000', false],
  ['grpc://[::1]:9000/shop.Orders', 'grpc://[::1]:9000/shop.Orders', false],
])('--check %s probes %s', (text, name, isOwnAddress) => {
  const options = parseCheckText(text)
  expect(checkName(resolveCheck(options, INSTANCE).target)).toBe(name)
  expect(usesInstanceAddress(options)).toBe(isOwnAddress)
})

test.each([
  [{ grpc: 'shop.Orders' }, /expected HOST:PORT, \/SERVICE or both/],
  [{ grpc: 'SECRET@host:9000' }, /expected HOST:PORT/],
  [{ grpc: '/shop.Orders?key=SECRET' }, /expected HOST:PORT/],
  [{ grpc: true, headers: { 'X-Key': 'SECRET\n' } }, /character/],
  [{ grpc: true, headers: { Connection: 'SECRET' } }, /cannot send the header "connection"/],
  [{ grpc: true, method: 'GET' }, /"method" is for HTTP checks/],
  [{ grpc: true, tcp: true }, /exactly one of/],
])('the invalid check %j is rejected without revealing a secret', (options, message) => {
  expect(() => resolveCheck(options, INSTANCE)).toThrow(message)
  expect(() => resolveCheck(options, INSTANCE)).not.toThrow(/SECRET/)
})

test('a services file and container labels describe the same gRPC check', async () => {
  const path = join(await scratchDir(), 'services.yaml')
  const check = '{ grpc: /shop.Orders, headers: { X-Key: k }, skipVerify: true }'
  await writeFile(path, `- { name: shop, port: 1, host: 127.0.0.1, check: ${check} }`)
  const [service] = await readServices(path, 30)
  const target = { kind: 'grpc', ...INSTANCE, service: 'shop.Orders', headers: { 'x-key': 'k' }, skipVerify: true }
  expect(service.check.target).toEqual(target)

  const labels = { check_grpc: '/shop.Orders', check_headers: 'X-Key: k', check_tls_skip_verify: 'true' }
  const notes = []
  expect(resolveCheck(checkOf(labels, INSTANCE, RULES, notes), INSTANCE).target).toEqual(target)
  expect(notes).toEqual([])
})

test('a gRPC label that is false selects no check, and invalid labels are ignored with a note', () => {
  const notes = []
  expect(checkOf({ check_grpc: 'false' }, INSTANCE, RULES, notes)).toBeUndefined()
  expect(declaresCheck({ check_grpc: 'false' })).toBe(false)
  expect(checkOf({ check_grpc: 'shop.Orders' }, INSTANCE, RULES, notes)).toBeUndefined()
  expect(declaresCheck({ check_grpc: 'shop.Orders' })).toBe(true)
  expect(checkOf({ check_grpc: 'true', check_status: '200' }, INSTANCE, RULES, notes)).toEqual({ grpc: 'true' })
  expect(notes).toEqual([
    expect.stringMatching(/^ignored: SERVICE_CHECK_GRPC: .*\/SERVICE/),
    expect.stringMatching(/^ignored: SERVICE_CHECK_STATUS: .*for HTTP checks/),
  ])
})
