/** Tests health checks, and how consecutive results are turned into a status. */
import { readFile, writeFile } from 'node:fs/promises'
import { createServer as createHttp } from 'node:http'
import { type AddressInfo, createServer as createTcp, type Server } from 'node:net'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type HealthCheck, resolveCheck } from '../../../src/agents/register/checks/check.ts'
import { Checker } from '../../../src/agents/register/checks/checker.ts'
import { checkCommand } from '../../../src/agents/register/checks/command-check.ts'
import { checkHttp } from '../../../src/agents/register/checks/http-check.ts'
import { parseCheckText } from '../../../src/agents/register/checks/kinds.ts'
import { RiseFallCounter } from '../../../src/agents/register/checks/rise-fall.ts'
import { checkTcp } from '../../../src/agents/register/checks/tcp-check.ts'
import { Semaphore } from '../../../src/agents/register/semaphore.ts'
import { NODE } from '../../support/child.ts'
import { eventually } from '../../support/eventually.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'
import { deadPort } from '../../support/tcp-proxy.ts'

const never = new AbortController().signal
const own = { host: '10.0.0.5', port: 80 }

async function portOf(server: Server): Promise<number> {
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

function soon(): AbortSignal {
  return AbortSignal.timeout(50)
}

describe('the rise/fall counter', () => {
  const run = (rise: number, fall: number, initialStatus: 'passing' | 'critical', looks: string): string => {
    const tally = new RiseFallCounter({ rise, fall, initialStatus })
    const words = { '+': 'passing', '-': 'critical', '~': 'warning' } as const
    return [...looks].map((look) => tally.record({ status: words[look as '+'] })[0]).join('')
  }

  test('turns passing after `rise` consecutive successes, and critical after `fall` consecutive failures', () => {
    expect(run(2, 3, 'critical', '+-++--+---+')).toBe('cccppppppcc')
    expect(run(1, 1, 'passing', '-+-')).toBe('cpc')
    expect(run(1, 2, 'passing', '~-+-~')).toBe('wwppw')
  })
})

describe('HTTP checks', () => {
  test.each([
    [200, 'passing'],
    [302, 'passing'],
    [429, 'warning'],
    [404, 'critical'],
    [500, 'critical'],
  ] as const)('maps HTTP status %i to %s', async (code, status) => {
    const port = await portOf(createHttp((_, response) => response.writeHead(code).end('x')))
    expect(await checkHttp({ kind: 'http', url: `http://127.0.0.1:${port}/` }, never)).toEqual({
      status,
      reason: `status ${code}`,
    })
  })

  test('is critical on a timeout or a refused connection, and does not wait for an endless body', async () => {
    const silent = await portOf(createTcp((socket) => socket.on('error', () => {}).resume()))
    expect(await checkHttp({ kind: 'http', url: `http://127.0.0.1:${silent}/` }, soon())).toEqual({
      status: 'critical',
      reason: 'no answer in time',
    })
    const endless = await portOf(
      createHttp((_, response) => {
        response.writeHead(200)
        const timer = setInterval(() => response.write('x'.repeat(10_000)), 1)
        response.on('close', () => clearInterval(timer))
      }),
    )
    expect(
      (await checkHttp({ kind: 'http', url: `http://127.0.0.1:${endless}/` }, AbortSignal.timeout(10_000))).reason,
    ).not.toBe('no answer in time')
    expect(await checkHttp({ kind: 'http', url: `http://127.0.0.1:${await deadPort()}/` }, never)).toMatchObject({
      status: 'critical',
    })
  })
})

describe('TCP checks', () => {
  test('passes if the connection is accepted, and is critical if it is refused or aborted', async () => {
    const port = await portOf(createTcp((socket) => socket.end()))
    expect(await checkTcp('127.0.0.1', port, never)).toEqual({ status: 'passing', reason: 'connected' })
    expect(await checkTcp('127.0.0.1', await deadPort(), never)).toMatchObject({
      status: 'critical',
      reason: 'ECONNREFUSED',
    })
    const aborted = AbortSignal.abort()
    expect(await checkTcp('127.0.0.1', port, aborted)).toMatchObject({ status: 'critical' })
  })
})

describe('command checks', () => {
  test('passes on exit status 0, and reports the output of a failure separately from its reason', async () => {
    expect(await checkCommand('echo fine', never)).toEqual({ status: 'passing', reason: 'exit status 0' })
    expect(await checkCommand('echo why; exit 3', never)).toEqual({
      status: 'critical',
      reason: 'exit status 3',
      output: 'why',
    })
  })

  test('kills a command that times out, together with its child processes', async () => {
    const file = join(await scratchDir(), 'pid')
    const result = await checkCommand(`sleep 600 & echo $! > ${file}; wait`, AbortSignal.timeout(500))
    expect(result).toMatchObject({ status: 'critical', reason: 'timed out' })
    const pid = Number(await readFile(file, 'utf8'))
    await eventually('its child is gone', () => {
      try {
        process.kill(pid, 0)
        return false
      } catch {
        return true
      }
    })
  })

  test('truncates long output to 1,024 characters', async () => {
    const { output } = await checkCommand('yes | head -c 100000; false', never)
    expect(output.length).toBeLessThanOrEqual(1_024)
  })
})

describe('a checker', () => {
  test("gives a supervisor the failure reason but never the command's output", async () => {
    const { promise, resolve } = Promise.withResolvers()
    const checker = new Checker(resolveCheck({ cmd: 'echo Zq9; exit 3' }, own), new Semaphore(1), undefined, resolve)
    onTestFinished(() => checker.close())
    expect(await promise).toEqual({ status: 'critical', output: 'exit status 3', isSuccess: false })
  })

  test('reports only status changes, and nothing after it is closed', async () => {
    const file = join(await scratchDir(), 'well')
    const check: HealthCheck = resolveCheck({ cmd: `test -e ${file}`, interval: 0.02, fall: 1 }, own)
    const seen: string[] = []
    const checker = new Checker(check, new Semaphore(1), ({ status }) => seen.push(status))
    await eventually('the first reason', () => seen.length === 1)
    await writeFile(file, '')
    await eventually('passing', () => seen.length === 2)
    await checker.close()
    expect(seen).toEqual(['critical', 'passing'])
    expect(checker.status).toBe('passing')
  })
})

describe('check options', () => {
  test.each([
    ['http://a/b', { kind: 'http', url: 'http://a/b' }],
    ['/health', { kind: 'http', url: 'http://10.0.0.5:80/health' }],
    ['tcp', { kind: 'tcp', host: '10.0.0.5', port: 80 }],
    ['tcp://:81', { kind: 'tcp', host: '127.0.0.1', port: 81 }],
    ['tcp://[::1]:81', { kind: 'tcp', host: '::1', port: 81 }],
    ['cmd:true', { kind: 'cmd', command: 'true' }],
  ])('parses %s and applies the defaults', (text, target) => {
    expect(resolveCheck(parseCheckText(text), own)).toMatchObject({
      target,
      intervalMs: 10_000,
      timeoutMs: 5_000,
      rise: 1,
      fall: 2,
    })
  })

  test.each([
    {},
    { http: '/', tcp: true },
    { http: 'ftp://x' },
    { cmd: ' ' },
    { tcp: 'x' },
    { tcp: true, rise: 0 },
    { tcp: true, interval: 0 },
  ])('rejects the invalid options %j', (options) => {
    expect(() => resolveCheck(options, own)).toThrow(expect.objectContaining({ code: 'MUSTER_REGISTER_BAD_SETTINGS' }))
  })
})

test('a command that cannot start for lack of file descriptors is critical, and the agent keeps running', async () => {
  const source = new URL('../../../src/agents/register/checks/command-check.ts', import.meta.url).href
  const script = `
    const { openSync } = require('node:fs')
    import(${JSON.stringify(source)}).then(async ({ checkCommand }) => {
      try { for (;;) openSync('/dev/null', 'r') } catch {}
      process.stdout.write(JSON.stringify(await checkCommand('true', new AbortController().signal)))
    })`
  const child = startChild('sh', ['-c', 'ulimit -n 64 && exec "$0" -e "$1"', NODE, script])
  expect(await child.exited).toMatchObject({ code: 0 })
  expect(JSON.parse(child.stdout)).toEqual({
    status: 'critical',
    reason: 'cannot be started',
    output: 'spawn /bin/sh EMFILE',
  })
})
