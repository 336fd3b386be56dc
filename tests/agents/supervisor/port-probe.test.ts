/** Tests the default check of `muster run`, which requires an HTTP answer after a change only from a program that has given one. */
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { resolveCheck } from '../../../src/agents/register/checks/check.ts'
import { PortProbe } from '../../../src/agents/supervisor/port-probe.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { NEVER_MS } from '../../support/eventually.ts'
import { startSecureOdd } from '../../support/secure-odd-server.ts'

const REPLIES = {
  http: (socket: Socket) => socket.write('HTTP/1.1 500 Broken\r\n\r\n'),
  other: (socket: Socket) => socket.write('-ERR unknown command\r\n'),
  closes: (socket: Socket) => socket.destroy(),
  hangs: () => {},
  once(socket: Socket, program) {
    REPLIES.http(socket)
    program.reply = 'closes'
  },
}

/** `requests` counts those that the client has finished with. */
async function serve(reply: keyof typeof REPLIES) {
  const program = { reply, requests: 0, open: 0, port: 0 }
  const server = createServer((socket) => {
    socket.on('error', () => {})
    socket.once('data', () => {
      program.open += 1
      socket.on('close', () => Object.assign(program, { open: program.open - 1, requests: program.requests + 1 }))
      REPLIES[program.reply](socket, program)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return Object.assign(program, { port: server.address().port })
}

function probeOf({ port }, timeoutMs = NEVER_MS) {
  const probe = new PortProbe(timeoutMs, [0, 0, 0])
  onTestFinished(() => probe.stopLearning())
  const status = async () =>
    (await probe.probe({ kind: 'tcp', host: '127.0.0.1', port }, new AbortController().signal)).status
  return Object.assign(probe, { status })
}

/** A supervisor of a program that runs elsewhere, and has answered HTTP. */
async function supervise() {
  const program = await serve('http')
  const check = resolveCheck(
    { tcp: true, interval: 0.01, timeout: 60.0005, fall: 1 },
    { host: '127.0.0.1', ...program },
  )
  const supervisor = new Supervisor({ check: { ...check, learnsHttp: true }, settings: { check: 'always' } })
  onTestFinished(() => supervisor.stop())
  await supervisor.start()
  await expect.poll(() => program.requests).toBe(1)
  return { program, supervisor }
}

test('a program that has answered HTTP gets one request for each required answer, and none otherwise', async () => {
  const program = await serve('http')
  const probe = probeOf(program)
  await probe.status()
  await expect.poll(() => program.requests).toBe(1)
  probe.requireAnswer()
  for (let time = 0; time < 4; time += 1) expect(await probe.status()).toBe('passing')
  expect(program.requests + program.open).toBe(2)
})

test.each(['other', 'closes', 'hangs'])('a program without HTTP passes, and gets few requests: %s', async (reply) => {
  const program = await serve(reply)
  const probe = probeOf(program, reply === 'hangs' ? 100 : NEVER_MS)
  await probe.status()
  await expect.poll(() => program.requests).toBe(3)
  probe.requireAnswer()
  for (let time = 0; time < 4; time += 1) expect(await probe.status()).toBe('passing')
  expect(program.requests + program.open).toBe(3)
})

test('a change that turns TLS on passes', async () => {
  const program = await serve('http')
  const probe = probeOf(program)
  await probe.status()
  await expect.poll(() => program.requests).toBe(1)
  const { url } = await startSecureOdd((_, response) => response.end())
  probe.requireAnswer()
  const target = { kind: 'tcp', host: '127.0.0.1', port: Number(new URL(url).port) }
  expect(await probe.probe(target, new AbortController().signal)).toMatchObject({ status: 'passing' })
})

test('a request in the background ends when the program is stopped', async () => {
  const program = await serve('hangs')
  const check = resolveCheck({ tcp: true, timeout: 3600 }, { host: '127.0.0.1', ...program })
  const supervisor = new Supervisor({ check: { ...check, learnsHttp: true }, settings: { check: 'always' } })
  await supervisor.start()
  await expect.poll(() => [program.open, supervisor.isListed]).toEqual([1, true])
  await supervisor.stop()
  await expect.poll(() => program.open).toBe(0)
})

test('a new process is listed only once it answers HTTP, if an earlier one has', async () => {
  const { program, supervisor } = await supervise()
  program.reply = 'closes'
  const listings = new Set<boolean>()
  const restarted = supervisor.start()
  supervisor.on('step', () => listings.add(supervisor.isListed))
  await restarted
  await expect.poll(() => program.requests).toBeGreaterThan(4)
  expect([...listings]).toEqual([false])
  program.reply = 'http'
  await supervisor.waitUntilListed()
})

test('the trial of a reload fails if HTTP stops during the settle time, and the program stays unlisted', async () => {
  const { program, supervisor } = await supervise()
  program.reply = 'once'
  const failure = await supervisor.runTrial(1, new AbortController().signal)
  expect(failure).toContain('no longer answers HTTP')
  const { requests } = program
  await expect.poll(() => program.requests).toBeGreaterThan(requests + 4)
  expect(supervisor.isListed).toBe(false)
})
