/**
 * Tests the CLI's messages for TLS failures: a missing client certificate, a server without TLS, and a key that does not match its
 * certificate.
 */

import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { certificateAlertOf } from '../../src/client/transport/tls-failures.ts'
import { TestAuthority } from '../support/certificates.ts'
import { NODE } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { clientOf, errorOf, startOdd } from '../support/odd-server.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

const authority = new TestAuthority()

async function muster(words: readonly string[]) {
  const child = startChild(NODE, [MUSTER, ...words])
  const { code } = await child.exited
  return { code, stdout: child.stdout, stderr: child.stderr }
}

/** A server that takes nobody without a certificate of the authority, and the words for asking it. */
async function startStrict() {
  const asked: string[] = []
  const options = { ...authority.issue(), ca: authority.cert, requestCert: true, rejectUnauthorized: true }
  const server = createServer(options, (request, response) => {
    asked.push(`${request.method} ${request.url}`)
    response.end('{}')
  })
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  const ca = join(await scratchDir(), 'ca.pem')
  await writeFile(ca, authority.cert)
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, asked, words: ['--ca-file', ca, '--endpoints', url] }
}

describe('a server that requires a client certificate', () => {
  test('the CLI suggests --cert-file and reports that the write was not applied', async () => {
    const { url, asked, words } = await startStrict()
    const failure =
      'client: etcd cluster is unavailable or misconfigured; error #0: remote error: tls: certificate required\n'
    const hint = `muster: hint: ${url}: it requires a client certificate that it trusts (certificate required): give one with --cert-file and --key-file\n`
    expect(await muster([...words, 'get', '/a'])).toEqual({
      code: 4,
      stdout: '',
      stderr: `Error:  ${failure}\nerror #0: remote error: tls: certificate required\n\n${hint}`,
    })
    expect(await muster([...words, 'mk', '/a', '1'])).toEqual({
      code: 4,
      stdout: '',
      stderr: `Error:  remote error: tls: certificate required\n${hint}muster: the change was not made\n`,
    })
    expect(await muster([...words, 'user', 'list'])).toEqual({ code: 1, stdout: '', stderr: `${failure}\n${hint}` })
    expect(asked).toEqual([])
  })

  test('the CLI suggests checking the CA when the server drops an untrusted certificate without a reason', async () => {
    const { url, asked, words } = await startStrict()
    const folder = await scratchDir()
    const { cert, key } = new TestAuthority().issue()
    await Promise.all([writeFile(join(folder, 'cert'), cert), writeFile(join(folder, 'key'), key)])
    const own = ['--cert-file', join(folder, 'cert'), '--key-file', join(folder, 'key')]
    const { code, stderr } = await muster([...words, ...own, '--no-sync', 'set', '/a', '1'])
    expect([code, asked]).toEqual([4, []])
    const hint = `muster: hint: ${url} may not trust the client certificate: check which CA signed it\n`
    expect(stderr.endsWith(`\n${hint}muster: the change may have been made all the same\n`)).toBe(true)
  })

  test('the client library fails with a definite error that names tls.cert and tls.key', async () => {
    const { url } = await startStrict()
    const client = clientOf([url], { tls: { ca: authority.cert }, retry: { attemptsMax: 1 } })
    const failed = await errorOf(client.set('/a', '1'))
    expect(failed).toMatchObject({ code: 'MUSTER_CLIENT_UNREACHABLE', definite: true })
    const reason =
      'it requires a client certificate that it trusts (certificate required): give one with the options tls.cert and tls.key'
    expect(failed.message).toBe(`cannot reach ${url}: ${reason}`)
  })
})

test("the client's error for an unknown CA suggests the tls.ca option, not a Node.js flag", async () => {
  const { url } = await startStrict()
  const failed = await errorOf(clientOf([url], { retry: { attemptsMax: 1 } }).get('/a'))
  const reason =
    "its certificate is signed by an unknown CA: give the CA's certificate with the option tls.ca, as PEM text"
  expect(failed.message).toBe(`cannot reach ${url}: ${reason}`)
})

test.each([
  ['SSL/TLS_ALERT_BAD_CERTIFICATE', 'bad certificate'],
  ['TLSV1_ALERT_UNKNOWN_CA', 'unknown certificate authority'],
  ['TLSV13_ALERT_CERTIFICATE_REQUIRED', 'certificate required'],
  ['SSL/TLS_ALERT_HANDSHAKE_FAILURE', undefined],
  ['WRONG_VERSION_NUMBER', undefined],
])('maps the TLS error %s to the certificate rejection reason %s', (name, refusal) => {
  expect(certificateAlertOf(Object.assign(new Error('alert'), { code: `ERR_SSL_${name}` }))).toBe(refusal)
})

test('prints one hint to use http:// when the server does not use TLS', async () => {
  const { url } = await startOdd((_request, response) => response.end('{}'))
  const secure = url.replace('http:', 'https:')
  const { code, stderr } = await muster(['--endpoints', secure, '--no-sync', 'set', '/a', '1'])
  expect(code).toBe(4)
  expect(stderr).not.toMatch(/openssl|SSL routines/i)
  expect(stderr.split('\n').filter((line) => line.startsWith('muster:'))).toEqual([
    `muster: hint: ${secure}: it does not use TLS: write http:// instead of https://`,
    'muster: the change was not made',
  ])
  expect(await muster(['--endpoints', secure, 'status'])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`cannot reach ${secure}: it does not use TLS: write http:// instead of https://`),
  })
})

test('reports a key that does not match the certificate before sending any request', async () => {
  const folder = await scratchDir()
  const [one, other] = [authority.issue(), authority.issue()]
  await Promise.all([writeFile(join(folder, 'cert'), one.cert), writeFile(join(folder, 'key'), other.key)])
  const words = ['--cert-file', join(folder, 'cert'), '--key-file', join(folder, 'key'), 'get', '/a']
  expect(await muster(words)).toEqual({ code: 1, stdout: '', stderr: 'tls: private key does not match public key\n' })
})

test.each([
  ['with its key', ['--cert-file', '--key-file']],
  ['alone', ['--cert-file']],
])('names the file of a certificate that is not in PEM format (certificate given %s)', async (_, flags) => {
  const file = join(await scratchDir(), 'cert.der')
  await writeFile(file, Buffer.from([0x30, 0x82, 0x01, 0x0a]))
  const { code, stderr } = await muster([...flags.flatMap((flag) => [flag, file]), 'get', '/a'])
  expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(/^.*cert\.der is not in PEM form, /) })
})
