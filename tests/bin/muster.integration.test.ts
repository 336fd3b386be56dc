/** Tests that `muster healthcheck` reports the health of the local member with one line of output and its exit status. */

import { readFile } from 'node:fs/promises'
import { createServer, type RequestListener, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type SideFiles, TestAuthority } from '../support/certificates.ts'
import { NODE } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { freePort } from '../support/free-port.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

async function muster(words: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const child = startChild(NODE, [MUSTER, ...words], { env: { ...env, PATH: process.env['PATH'] } })
  const { code } = await child.exited
  return { code, stdout: child.stdout, stderr: child.stderr }
}

/** A member that answers everything in one way. Returns its URL. */
function fakeMember(answer: RequestListener): Promise<string> {
  return listening(createServer(answer))
}

async function listening(server: Server): Promise<string> {
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('healthcheck finds the member through ETCD_LISTEN_CLIENT_URLS and exits with 0 if it is healthy', async () => {
  const url = await fakeMember((request, response) => {
    response.end(request.url === '/health' ? '{"health":"true"}' : '')
  })
  const env = { ETCD_LISTEN_CLIENT_URLS: url.replace('127.0.0.1', '0.0.0.0') }
  expect(await muster(['healthcheck'], env)).toEqual({
    code: 0,
    stdout: `healthy: ${url}/health says 200 {"health":"true"}\n`,
    stderr: '',
  })
})

test('healthcheck exits with 1 when /health returns 503', async () => {
  const url = await fakeMember((_request, response) => response.writeHead(503).end('{"health":"false"}\n'))
  expect(await muster(['healthcheck', '--url', url])).toEqual({
    code: 1,
    stdout: '',
    stderr: `unhealthy: ${url}/health says 503 {"health":"false"}\n`,
  })
})

test('healthcheck checks every member in --endpoints and fails if any is unhealthy', async () => {
  const well = await fakeMember((_request, response) => response.end('{"health":"true"}'))
  const ill = await fakeMember((_request, response) => response.writeHead(503).end('{"health":"false"}'))
  const own = { MUSTER_LISTEN_CLIENT_URLS: ill }
  expect(await muster(['--endpoints', well, 'healthcheck'], own)).toEqual({
    code: 0,
    stdout: `healthy: ${well}/health says 200 {"health":"true"}\n`,
    stderr: '',
  })
  expect(await muster(['healthcheck', '--endpoints', `${well},${ill}`])).toEqual({
    code: 1,
    stdout: `healthy: ${well}/health says 200 {"health":"true"}\n`,
    stderr: `unhealthy: ${ill}/health says 503 {"health":"false"}\n`,
  })
})

test('healthcheck uses MUSTER_ENDPOINTS only when no variable sets the local listen URLs', async () => {
  const well = await fakeMember((_request, response) => response.end('{"health":"true"}'))
  const ill = await fakeMember((_request, response) => response.writeHead(503).end('{"health":"false"}'))
  expect(await muster(['healthcheck'], { MUSTER_ENDPOINTS: well })).toMatchObject({ code: 0, stderr: '' })
  expect(await muster(['healthcheck'], { MUSTER_ENDPOINTS: ill, ETCD_LISTEN_CLIENT_URLS: well })).toMatchObject({
    code: 0,
    stderr: '',
  })
})

test('healthcheck exits with 1 and prints the cause when the connection is refused', async () => {
  const port = await freePort()
  const { code, stderr } = await muster(['healthcheck', '--url', `http://127.0.0.1:${port}`])
  expect(code).toBe(1)
  expect(stderr).toMatch(/^unhealthy: cannot ask: .*ECONNREFUSED.*\n$/)
})

describe('healthcheck over https', () => {
  async function secureMember(): Promise<{ readonly url: string; readonly files: SideFiles }> {
    const authority = new TestAuthority()
    const files = await authority.writeSide(await scratchDir())
    const [cert, key, ca] = await Promise.all(
      [files.certFile, files.keyFile, files.trustedCaFile].map((path) => readFile(path)),
    )
    const server = createSecureServer(
      { cert, key, ca, requestCert: true, rejectUnauthorized: true },
      (_request, response) => response.end('{"health":"true"}'),
    )
    return { url: (await listening(server)).replace('http:', 'https:'), files }
  }

  test('uses the TLS files from --cacert, --cert and --key', async () => {
    const { url, files } = await secureMember()
    const words = ['--cacert', files.trustedCaFile, '--cert', files.certFile, '--key', files.keyFile]
    expect(await muster(['healthcheck', '--url', url, ...words])).toMatchObject({ code: 0, stderr: '' })
  })

  test("uses the TLS files from etcdctl's or the member's environment variables", async () => {
    const { url, files } = await secureMember()
    const env = {
      ETCDCTL_CA_FILE: files.trustedCaFile,
      ETCDCTL_CERT_FILE: files.certFile,
      ETCDCTL_KEY_FILE: files.keyFile,
    }
    expect(await muster(['healthcheck', '--url', url], env)).toMatchObject({ code: 0, stderr: '' })
    const own = { ETCD_LISTEN_CLIENT_URLS: url, ETCD_CERT_FILE: files.certFile, ETCD_KEY_FILE: files.keyFile }
    expect(await muster(['healthcheck'], own)).toMatchObject({ code: 0, stderr: '' })
  })

  test('uses the TLS flags for --endpoints too, and fails without --cacert', async () => {
    const { url, files } = await secureMember()
    const own = ['--cert', files.certFile, '--key', files.keyFile]
    const words = ['healthcheck', '--endpoints', url, ...own]
    expect(await muster([...words, '--cacert', files.trustedCaFile])).toMatchObject({ code: 0, stderr: '' })
    expect(await muster(words)).toMatchObject({ code: 1, stderr: expect.stringContaining('certificate') })
  })

  test('rejects the certificate of a --url member when no CA is given', async () => {
    const { url, files } = await secureMember()
    const { code, stderr } = await muster([
      'healthcheck',
      '--url',
      url,
      '--cert',
      files.certFile,
      '--key',
      files.keyFile,
    ])
    expect(code).toBe(1)
    expect(stderr).toMatch(/^unhealthy: cannot ask: .*certificate/)
  })

  test('names a missing CA file in the error', async () => {
    const { url } = await secureMember()
    const { code, stderr } = await muster(['healthcheck', '--url', url, '--cacert', '/no/such/ca.pem'])
    expect(code).toBe(1)
    expect(stderr).toMatch(/^unhealthy: cannot ask: .*\/no\/such\/ca\.pem/)
  })
})

test('exits with 3 for an unknown command, like etcdctl, and with 2 for an unknown healthcheck option', async () => {
  expect(await muster(['dance'])).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(/^No help topic for 'dance'\n/),
  })
  expect((await muster(['healthcheck', '--wrong'])).code).toBe(2)
})

test('an unknown flag before the command name prints the top-level help and exits with 1', async () => {
  const { code, stdout, stderr } = await muster(['-x', 'get', '/a'])
  expect([code, stderr]).toEqual([1, 'flag provided but not defined: -x\n'])
  expect(stdout).toMatch(/^Incorrect Usage\. flag provided but not defined: -x\n\nUsage: muster [\s\S]* healthcheck,/)
})

test('--help and --version exit with 0', async () => {
  expect(await muster(['--version'])).toMatchObject({ code: 0, stdout: expect.stringMatching(/^muster \d+\.\d+/) })
  expect(await muster(['--help'])).toMatchObject({ code: 0, stdout: expect.stringContaining('healthcheck') })
})
