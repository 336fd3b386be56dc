/** Tests a member with a slow start: the responses that probes and clients get meanwhile, and that its port stays open until it serves. */
import pino from 'pino'
import { expect, onTestFinished, test } from 'vitest'
import { serverConfig } from '../../../src/entry/server-settings.ts'
import type { Config } from '../../../src/server/config/config.ts'
import type { MemberRuntimeOptions, RunningMember } from '../../../src/server/running.ts'
import { startMember } from '../../../src/server/start/start-member.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir } from '../../support/scratch.ts'

const LOG = pino({ level: 'silent' })

/** Settings of two members that know each other. */
async function twoConfigs(ofFirst = {}): Promise<readonly [Config, Config]> {
  const folder = await scratchDir()
  const names = ['m1', 'm2'] as const
  const ports = [await freePort(), await freePort(), await freePort(), await freePort()] as const
  const initialCluster = Object.fromEntries(names.map((name, at) => [name, `http://127.0.0.1:${ports[at]}`]))
  const [first, second] = names.map((name, at) =>
    serverConfig({ name, initialCluster, ...(at === 0 && ofFirst) }, `${folder}/${name}`, {
      peer: ports[at] as number,
      client: ports[at + 2] as number,
    }),
  )
  return [first as Config, second as Config]
}

async function start(config: Config, home: MemberRuntimeOptions = {}): Promise<RunningMember> {
  const member = await startMember(config, LOG, { isEmbedded: true, ...home })
  onTestFinished(() => member.stop({ transfersLeadership: false }))
  return member
}

function urlOf({ advertiseClientUrls: [url] }: Config): string {
  return new URL(String(url?.href)).origin
}

async function ask(url: string, init?: RequestInit): Promise<{ readonly status: number; readonly text: string }> {
  const answer = await fetch(url, init)
  return { status: answer.status, text: await answer.text() }
}

test('a slow start reports LOADING and fails key requests with error 301, then serves on the same port', async () => {
  const [config, other] = await twoConfigs()
  const url = urlOf(config)
  const before = await Promise.all([start(config), start(other)])
  await Promise.all(before.map(({ ready }) => ready))
  const put = { method: 'PUT', body: new URLSearchParams({ value: 'v' }) }
  expect((await ask(`${url}/v2/keys/k`, put)).status).toBe(201)
  await Promise.all(before.map((member) => member.stop({ transfersLeadership: false })))

  // Alone it has read its data, and waits.
  const told: string[] = []
  const member = await start(config, { slowStartMs: 0, onProgress: (sentence) => told.push(sentence) })
  await eventually('the port', () => ask(`${url}/version`))
  expect(member.clientUrls).toEqual([])
  const waits = /^waiting until it has caught up/
  // Again and again, or a supervisor would end it.
  await eventually('more words', () => told.filter((sentence) => waits.test(sentence)).length > 1)
  expect(await ask(`${url}/version`)).toMatchObject({ status: 200, text: expect.stringContaining('"etcdserver"') })
  expect(await ask(`${url}/health`)).toEqual({ status: 503, text: '{"health":"false","reason":"LOADING"}\n' })
  expect(await ask(`${url}/metrics`)).toEqual({ status: 200, text: expect.stringMatching(/^muster_loading_ratio 1$/m) })
  const { status, text } = await ask(`${url}/muster/v1/status`)
  expect(status).toBe(503)
  expect(JSON.parse(text)).toMatchObject({
    ...{
      member: { name: 'm1' },
      role: 'loading',
      loading: { phase: 'catchingUp', rows: expect.any(Number), share: 1 },
    },
  })
  for (const init of [{}, put]) {
    const refused = await ask(`${url}/v2/keys/k`, init)
    expect(refused.status).toBe(500)
    expect(JSON.parse(refused.text)).toMatchObject({ errorCode: 301, message: 'During Leader Election', index: 0 })
  }

  const late = await start(other)
  let isReady = false
  void member.ready.then(() => (isReady = true))
  const statuses = new Set<number>()
  // Each of these is a new connection: the early answers end theirs.
  while (!isReady) statuses.add((await ask(`${url}/v2/keys/k`)).status)
  expect([...statuses].filter((seen) => seen !== 200 && seen !== 500)).toEqual([])
  expect((await ask(`${url}/v2/keys/k`)).text).toContain('"value":"v"')
  expect(member.clientUrls).toEqual([url])
  await late.ready
})

test('without a majority the client port reports the reason, and the metrics port never serves data', async () => {
  const metricsUrl = `http://127.0.0.1:${await freePort()}`
  const [config, other] = await twoConfigs({ listenMetricsUrls: [metricsUrl] })
  const before = await Promise.all([start(config), start(other)])
  await Promise.all(before.map(({ ready }) => ready))
  await Promise.all(before.map((member) => member.stop({ transfersLeadership: false })))
  const backup = '/muster/v1/snapshot?quorum=false'
  const statuses = () =>
    Promise.all(
      ['/metrics', '/health', backup, '/muster/v1/status', '/v2/keys/'].map(
        async (path) => (await ask(metricsUrl + path)).status,
      ),
    )

  const member = await start(config, { slowStartMs: 0 })
  await eventually('a backup at the client port', async () => (await ask(urlOf(config) + backup)).status === 200)
  expect(await eventually('the metrics port', statuses)).toEqual([200, 503, 404, 404, 404])
  // The reason needs no login, so it names no address.
  const cause =
    'this member does not serve yet: waiting until it has caught up with a majority of the cluster. ' +
    'It has no connection to 1 of 1 other members (MUSTER_PEER_REFUSED: nothing listens at the peer port)'
  expect(JSON.parse((await ask(`${urlOf(config)}/v2/members`)).text)).toMatchObject({ cause })
  expect(JSON.parse((await ask(`${urlOf(config)}/muster/v1/status`)).text)).toMatchObject({ message: cause })

  await start(other)
  await member.ready
  await expect.poll(statuses).toEqual([200, 200, 404, 404, 404])
})

test('without a majority, a member that requires a login and knows no users shows its report to nobody', async () => {
  const [config, other] = await twoConfigs()
  const before = await Promise.all([start(config), start(other)])
  await Promise.all(before.map(({ ready }) => ready))
  await Promise.all(before.map((member) => member.stop({ transfersLeadership: false })))
  await start({ ...config, requireLogin: true })
  await eventually('the port', () => ask(`${urlOf(config)}/version`))
  expect((await ask(`${urlOf(config)}/muster/v1/cluster`)).status).toBe(500)
})

test('a member waiting to join reports the joining phase, and closes its port if the start is cancelled', async () => {
  const [config] = await twoConfigs()
  const cancel = new AbortController()
  const starting = start(config, { slowStartMs: 0, signal: cancel.signal })
  onTestFinished(() => cancel.abort())
  await expect
    .poll(async () => JSON.parse((await ask(`${urlOf(config)}/muster/v1/status`)).text))
    .toMatchObject({ loading: { phase: 'joining' }, message: expect.stringMatching(/It reaches 0 of 1 peer URLs/) })
  expect((await ask(urlOf(config), { headers: { accept: 'text/html' } })).text).toContain('<div id="console">')
  expect((await ask(urlOf(config))).status).toBe(500)
  cancel.abort()
  await expect(starting).rejects.toThrow()
  await expect(ask(`${urlOf(config)}/version`)).rejects.toThrow()
})

test('stopping a member during a slow start closes its port', async () => {
  const [config, other] = await twoConfigs()
  const before = await Promise.all([start(config), start(other)])
  await Promise.all(before.map(({ ready }) => ready))
  await Promise.all(before.map((member) => member.stop({ transfersLeadership: false })))
  const member = await start(config, { slowStartMs: 0 })
  await eventually('the port', () => ask(`${urlOf(config)}/version`))
  await member.stop({ transfersLeadership: false })
  await expect(ask(`${urlOf(config)}/version`)).rejects.toThrow()
})

test('a member that is stopped while it opens its ports leaves none open', async () => {
  const [config] = await twoConfigs()
  const alone = { ...config, initialCluster: config.initialCluster.slice(0, 1) }
  let member: RunningMember | undefined
  await new Promise<void>((done) => {
    const settings: Config = {
      ...alone,
      // Looked up last when clients' ports are about to be opened.
      get listenMetricsUrls() {
        if (member !== undefined) done(member.stop({ transfersLeadership: false }))
        return []
      },
    }
    void start(settings).then((started) => (member = started))
  })
  await expect(ask(`${urlOf(config)}/version`)).rejects.toThrow()
})

test('a fast start keeps the client port closed until the member serves, so clients fail over immediately', async () => {
  const [config, other] = await twoConfigs()
  const before = await Promise.all([start(config), start(other)])
  await Promise.all(before.map(({ ready }) => ready))
  await Promise.all(before.map((member) => member.stop({ transfersLeadership: false })))
  await start(config, { slowStartMs: Number.POSITIVE_INFINITY })
  await expect(ask(`${urlOf(config)}/version`)).rejects.toThrow()
})
