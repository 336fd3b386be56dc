/** Runs the real CLI with mistakes that new users make. The error message matches etcdctl's, and one extra line suggests a fix. */

import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { hintForError } from '../../bin/muster/cli/hints.ts'
import { TestAuthority } from '../support/certificates.ts'
import { type Child, NODE } from '../support/child.ts'
import { startCluster } from '../support/cluster.ts'
import { MUSTER } from '../support/commands.ts'
import { clientOf, errorOf, startOdd, startRig } from '../support/odd-server.ts'
import { startChild } from '../support/scratch.ts'

/** Generous timeouts: on a busy machine, hashing a password can take longer than the defaults. */
function start(endpoints: string, line: string): Child {
  return startChild(NODE, [
    MUSTER,
    '--endpoints',
    endpoints,
    '--timeout=30s',
    '--total-timeout=30s',
    ...line.split(' '),
  ]).mayFail()
}

async function muster(endpoints: string, line: string) {
  const child = start(endpoints, line)
  const { code } = await child.exited
  return { code, stdout: child.stdout, stderr: child.stderr }
}

/** A TLS port whose CA nobody trusts. */
async function startTls(): Promise<string> {
  const server = createServer(new TestAuthority().issue(), (_request, response) => response.end('{}'))
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => void server.close())
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test("a wrong command, flag or key type prints etcdctl's error followed by a one-line hint", async () => {
  const { url } = await startRig()
  await clientOf([url], { timeoutMs: 30_000 }).set('/d/a', '1')
  const cases = [
    ['put /a 1', 3, "No help topic for 'put'", 'use muster set KEY VALUE'],
    ['set /a 1 --ttl 30sec', 1, 'invalid value "30sec" for flag -ttl: parse error', '--ttl 30'],
    ['set /a 1 --tll 30', 1, 'flag provided but not defined: -tll', 'did you mean --ttl'],
    ['rm /d', 4, 'Error:  102: Not a file (/d)', 'add -r'],
    ['rmdir /d', 4, 'Error:  108: Directory not empty (/d)', 'muster rm -r'],
    ['get /d', 1, '/d: is a directory', 'muster ls'],
  ] as const
  for (const [line, status, error, cure] of cases) {
    const { code, stderr } = await muster(url, `--no-sync ${line}`)
    const [first, second, ...rest] = stderr.split('\n')
    expect([code, first?.replace(/ \[\d+\]$/, ''), rest], line).toEqual([status, error, ['']])
    expect(second).toMatch(/^muster: hint: /)
    expect(second).toContain(cure)
  }
})

test('auth enable prints a working command to revoke guest access, and auth errors get a login hint', async () => {
  const url = (await startCluster({ members: 1 })).urls.join()
  await muster(url, 'user add root:secret')
  const cure = "-u root role revoke guest --path '/*' --readwrite"
  expect(await muster(url, 'auth enable --keep-guest-access')).toEqual({
    code: 0,
    stdout: 'Authentication Enabled\n',
    stderr: `muster: hint: guests (clients that do not log in) may still read and write /*. To stop that: muster ${cure}\n`,
  })
  await muster(url, cure.replace('root', 'root:secret').replaceAll("'", ''))
  const refusal = 'Error:  110: The request requires user authentication (Insufficient credentials) [0]\n'
  expect(await muster(url, 'set /a 1')).toMatchObject({
    code: 4,
    stderr: `${refusal}muster: hint: authentication is enabled: log in with --username, --connection or --token-file\n`,
  })
  expect((await muster(url, '-u root:wrong watch -f /a')).stderr).toContain(
    `${refusal}muster: hint: check the password`,
  )
  await muster(url, '-u root:secret auth disable')
  expect(await muster(url, 'auth enable')).toEqual({ code: 0, stdout: 'Authentication Enabled\n', stderr: '' })
})

/** One command for each way in which failures are reported. The last three write a log, and do not give up. */
describe.each([
  'get /a',
  'status',
  'healthcheck',
  'export',
  'register web --host 127.0.0.1 --port 1',
  'env /a -- true',
  'ambassador web --listen :0',
])('muster %s', (line) => {
  test('suggests --ca-file for an unknown CA, and https:// for a TLS port', async () => {
    const url = await startTls()
    const [untrusted, plain] = [start(url, line), start(url.replace('https:', 'http:'), line)]
    await untrusted.untilOutput(/signed by an unknown CA: give the CA's certificate with --ca-file/)
    expect(untrusted.stderr).not.toMatch(/Node\.js|tls\.ca/)
    await plain.untilOutput(new RegExp(`hint: if that port uses TLS, give the endpoint as ${url}`))
  })
})

test("import also suggests --from-ca-file when the source's CA is unknown", async () => {
  const { url } = await startRig()
  const { stderr } = await muster(url, `import --once --from ${await startTls()}`)
  expect(stderr).toContain('--ca-file (--from-ca-file for the source)')
})

test('does not suggest https:// for a server that has already responded over http', async () => {
  let isDying = false
  const { url } = await startOdd((request, response) => (isDying ? request.socket.destroy() : response.end('{}')))
  const client = clientOf([url], { retry: { attemptsMax: 1 } })
  const closed = `cannot reach ${url}: other side closed`
  expect(hintForError(closed)).toContain('https://')
  await client.request('GET', '/version')
  isDying = true
  expect(hintForError((await errorOf(client.get('/a'))).message)).toBeUndefined()
})

test('a grant of a pattern with a wildcard in its middle succeeds with a hint', async () => {
  const { url } = await startRig()
  await muster(url, '--no-sync role add r')
  const { stdout, stderr } = await muster(url, '--no-sync role grant r --path /app/*/db --path /b/* --read')
  expect(stdout).toBe('Role r updated\n')
  expect(stderr).toMatch(/^muster: hint: "\/app\/\*\/db" has .* a wildcard only at the end\n$/)
})

test('a repeated list flag accumulates values, and a repeated single-value flag prints a warning', async () => {
  const { url } = await startRig()
  await muster(url, '--no-sync role add r')
  await muster(url, '--no-sync role grant r --path /a --path /b --read')
  expect((await muster(url, '--no-sync role get r')).stdout).toContain('KV Read:\n\t/a\n\t/b\n')
  const { stdout, stderr } = await muster(
    url,
    'register web --dry-run --host 10.0.0.5 --port 1 --port 2 --tags a,b --tag c,d --tag e',
  )
  expect(stdout).toContain('"tags":["a","b","c,d","e"]')
  expect(stderr).toContain('--port was given more than once')
})

test.for([
  ['MUSTER_NO_SPACE', 'set /a 1', 'no space (delete keys'],
  ['MUSTER_NO_MEMORY', 'mkdir /d', 'no space (delete keys'],
  ['MUSTER_OVERLOADED', 'mk /a 1', 'too many requests'],
] as const)('on %s, "%s" prints the real cause instead of a leader error', async ([refusal, line, reason]) => {
  const { url, http } = await startRig()
  http.member.refusal = refusal
  const { code, stderr } = await muster(url, `--no-sync ${line}`)
  expect(code).toBe(4)
  expect(stderr).toContain(reason)
  expect(stderr).not.toMatch(/leader|may have been made/)
})

test.for(['set KEY 1', 'watch KEY', 'user get KEY', 'history /KEY'])(
  '"%s" with a key of 100 KB says that the URL is too long, and does not blame the endpoint',
  async (line) => {
    const { url } = await startRig()
    const { stderr } = await muster(url, `--no-sync ${line.replace('KEY', 'k'.repeat(100_000))}`)
    expect(stderr).toMatch(
      /^.*status 431: .*\nmuster: hint: the URL or a header is too long: use a shorter key or name\n$/,
    )
  },
)

test('a server that answers 404 without JSON gets a hint about the port', async () => {
  const { url } = await startOdd((_request, response) => response.writeHead(404).end('404 page not found'))
  expect((await muster(url, '--no-sync get /a')).stderr).toContain('hint: use a client port')
})
