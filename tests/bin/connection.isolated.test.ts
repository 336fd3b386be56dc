/** Tests how a command chooses its cluster and credentials. The order of precedence is flags, environment variables, DNS, then localhost. */
import dns from 'node:dns/promises'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { resolveClientOptions, resolveSourceClientOptions } from '../../bin/muster/cli/connection.ts'
import { parseGoDurationMs } from '../../bin/muster/cli/go-values.ts'
import { hintForError } from '../../bin/muster/cli/hints.ts'
import { Endpoints } from '../../src/client/failover/endpoints.ts'
import { startDns } from '../support/dns-server.ts'
import { scratchDir } from '../support/scratch.ts'

afterEach(() => {
  vi.unstubAllEnvs()
})

async function endpoints(words: Parameters<typeof resolveClientOptions>[0] = {}): Promise<string> {
  return (await resolveClientOptions(words)).endpoints.join()
}

test('takes endpoints from flags first, then environment variables, then the localhost default', async () => {
  expect(await endpoints()).toBe('http://127.0.0.1:2379,http://127.0.0.1:4001')
  const variables = ['ETCD_HOST', 'ETCD_MACHINES', 'ETCDCTL_PEERS', 'ETCDCTL_ENDPOINT', 'ETCDCTL_ENDPOINTS']
  for (const name of [...variables, 'MUSTER_ENDPOINTS']) {
    vi.stubEnv(name, `http://${name}:1`)
    expect(await endpoints()).toBe(`http://${name}:1`)
  }
  expect(await endpoints({ peers: 'p:1' })).toBe('p:1')
  expect(await endpoints({ peers: 'p:1', endpoint: 'e:1' })).toBe('e:1')
  expect(await endpoints({ peers: 'p:1', endpoint: 'e:1', endpoints: 'a:1, b:2' })).toBe('a:1,b:2')
  expect(await endpoints({ endpoints: 'a:1,,b:2,' })).toBe('a:1,b:2')
  expect((await resolveSourceClientOptions({}, 'a:1, ')).endpoints).toEqual(['a:1'])
})

test('treats empty flags and environment variables as unset', async () => {
  vi.stubEnv('MUSTER_ENDPOINTS', '')
  expect(await endpoints({ endpoints: '' })).toBe('http://127.0.0.1:2379,http://127.0.0.1:4001')
})

/** What a file has to look like to be read; whether it is any good shows when a connection is made. */
const pem = (name: string): string => `-----BEGIN ${name}-----`

test("takes user and TLS files from flags, then MUSTER_*, then ETCDCTL_*, ignoring the server's variables", async () => {
  const folder = await scratchDir()
  for (const name of ['ca', 'cert', 'key', 'other']) await writeFile(join(folder, name), pem(name))
  vi.stubEnv('ETCDCTL_USERNAME', 'old:1')
  vi.stubEnv('ETCDCTL_CA_FILE', join(folder, 'other'))
  vi.stubEnv('MUSTER_CA_FILE', '/no/such/file')
  vi.stubEnv('MUSTER_CERT_FILE', '/no/such/file')
  vi.stubEnv('MUSTER_KEY_FILE', '/no/such/file')
  expect(await resolveClientOptions({})).toMatchObject({ auth: 'old:1', tls: { ca: pem('other') } })
  vi.stubEnv('MUSTER_USERNAME', 'ann:2')
  vi.stubEnv('MUSTER_CACERT', join(folder, 'ca'))
  vi.stubEnv('MUSTER_CERT', join(folder, 'cert'))
  vi.stubEnv('MUSTER_KEY', join(folder, 'key'))
  expect(await resolveClientOptions({})).toMatchObject({
    auth: 'ann:2',
    tls: { ca: pem('ca'), cert: pem('cert'), key: pem('key') },
  })
  expect(await resolveClientOptions({ username: 'bob:3', caFile: join(folder, 'other') })).toMatchObject({
    auth: 'bob:3',
    tls: { ca: pem('other'), cert: pem('cert') },
  })
})

test('supports ETCDCTL_USER and ETCDCTL_PASSWORD from newer etcdctl versions', async () => {
  vi.stubEnv('ETCDCTL_USER', 'ann')
  vi.stubEnv('ETCDCTL_PASSWORD', 'secret')
  expect(await resolveClientOptions({})).toMatchObject({ auth: 'ann:secret' })
})

test('rejects a certificate without a key, and names a missing file in the error', async () => {
  await expect(resolveClientOptions({ certFile: '/c' })).rejects.toThrow('[key: , cert: /c]')
  await expect(resolveClientOptions({ caFile: '/no/such/ca.pem' })).rejects.toThrow('/no/such/ca.pem')
})

test('rejects an oversized CA file with an error that gives its path and the size limit', async () => {
  await expect(resolveClientOptions({ caFile: '/dev/zero' })).rejects.toThrow('/dev/zero has more than 4194304 bytes')
})

test('rounds --timeout to whole milliseconds and caps it at the maximum timer delay', async () => {
  const timeoutMs = async (text: string) => (await resolveClientOptions({ timeout: parseGoDurationMs(text) })).timeoutMs
  expect(await Promise.all(['0', '2s', '1.001s', '1us', '1000h'].map(timeoutMs))).toEqual([
    ...[undefined, 2_000, 1_001, 1, 2 ** 31 - 1],
  ])
})

test.each([
  ['h:1, https://g:2,', 'http://h:1,https://g:2'],
  ['HTTP://h:1//', 'http://h:1'],
  ['http://h:1/?x=1#y', 'http://h:1'],
  ['https://h/store/,h:1/a/b', 'https://h/store,http://h:1/a/b'],
  ['//h:1', 'http://h:1'],
  [':1,https://:2', 'http://127.0.0.1:1,https://127.0.0.1:2'],
  ['"h:1","[::1]:2"', 'http://h:1,http://[::1]:2'],
  ['http://ann:secret@h:1', 'http://h:1', 'muster: hint: a login in an endpoint is ignored: use --username\n'],
  ['ftp://g:2,h:1', 'http://h:1', 'muster: skipping the endpoint ftp://g:2: expected http://HOST:PORT\n'],
  [
    'http://ann:1?2/3@g:2,h:1',
    'http://h:1',
    'muster: skipping the endpoint http://***@g:2: expected http://HOST:PORT\n',
  ],
])('normalizes the endpoints %s to %s', async (given, used, message?: string) => {
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => stderr.mockRestore())
  expect(new Endpoints((await resolveClientOptions({ endpoints: given })).endpoints, 'given').urls.join()).toBe(used)
  expect(stderr.mock.calls.flat()).toEqual(message === undefined ? [] : [message])
  expect(new Endpoints((await resolveSourceClientOptions({}, given)).endpoints, 'given').urls.join()).toBe(used)
})

test('suggests --endpoints after a refused connection only if no endpoint was given', async () => {
  await resolveClientOptions({})
  expect(hintForError('connect: connection refused')).toContain('--endpoints')
  await resolveClientOptions({ endpoints: 'h:1' })
  expect(hintForError('connect: connection refused')).toBeUndefined()
})

test('environment variables do not apply to the connection to a second cluster', async () => {
  vi.stubEnv('MUSTER_ENDPOINTS', 'http://h:1')
  vi.stubEnv('MUSTER_USERNAME', 'ann:2')
  expect(await resolveSourceClientOptions({}, 'a:1,b:1')).toEqual({
    endpoints: ['a:1', 'b:1'],
    logger: expect.anything(),
    tls: {},
    syncMs: 0,
  })
})

test('discovers endpoints from DNS SRV records, and uses http ones only with --insecure-discovery', async () => {
  const server = await startDns({
    '_etcd-client-ssl._tcp.test': [{ host: 'one.test', port: 2379 }],
    '_etcd-client._tcp.test': [{ host: 'two.test', port: 4001 }],
  })
  const before = dns.getServers()
  dns.setServers([server.server])
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  try {
    expect(await resolveClientOptions({ discoverySrv: 'test' })).toEqual({
      endpoints: ['https://one.test:2379'],
      findEndpoints: expect.any(Function),
      logger: expect.anything(),
      tls: { servername: 'test' },
    })
    expect(stderr.mock.calls.flat()).toEqual(['ignoring discovered insecure endpoint "http://two.test:4001"\n'])
    expect(await resolveClientOptions({ discoverySrv: 'test', insecureDiscovery: true })).toEqual({
      endpoints: ['https://one.test:2379', 'http://two.test:4001'],
      findEndpoints: expect.any(Function),
      logger: expect.anything(),
      tls: {},
    })
    await expect(resolveClientOptions({ discoverySrv: 'nowhere' })).rejects.toThrow(
      /^dns lookup errors: .*ENOTFOUND.* and /,
    )
  } finally {
    stderr.mockRestore()
    dns.setServers(before)
    server.close()
  }
})
