/** What a token costs beside a guest, and whether a fleet with a token for each client outlives a restart of all members. */

import { setTimeout as rest } from 'node:timers/promises'
import { SILENT } from '../../src/agents/log.ts'
import { clientStore, requestTimeoutMs } from '../../src/agents/register/client-store.ts'
import { Heartbeat } from '../../src/agents/register/heartbeat.ts'
import { OutageLog } from '../../src/agents/register/outage-log.ts'
import { Registration } from '../../src/agents/register/registration.ts'
import { Semaphore } from '../../src/agents/register/semaphore.ts'
import { resolveService } from '../../src/agents/register/service.ts'
import { resolveAnnounceOptions } from '../../src/catalog/settings.ts'
import { MusterClient } from '../../src/entry/client.ts'
import type { Cluster } from '../cluster.ts'
import { cpuMicros } from '../cpu.ts'
import type { Job } from '../row.ts'
import { BUSY_CONNECTIONS, cpuOfEach, NONE, PUTS, putsTo, shareOf } from './transactions.ts'

const CLIENTS = 5000
const SETTINGS = resolveAnnounceOptions({})
const AT_ONCE = 100

export const tokenJob: Job = {
  rows: [
    {
      name: 'token',
      title: 'a request with a token',
      measures: [shareOf('getShare', "a guest's GET", 1.1), shareOf('putShare', "a guest's PUT", 1.1)],
    },
  ],
  ownCluster: true,
  isOursOnly: true,
  async run({ cluster, workspace, effort }) {
    await using root = await enable(cluster, ['bench'], '/bench/*')
    const authorization = `Bearer ${await tokenOf(root, 'bench')}`
    // Random PUTs may leave out a key, and a GET of it would fail.
    await putsTo(cluster, workspace, BUSY_CONNECTIONS, { operationsMax: PUTS.keys }).work(0)
    const shareFor = async (method: 'PUT' | 'GET'): Promise<number> => {
      const sides = [{ method, authorization }, { method }].map((spec) =>
        putsTo(cluster, workspace, BUSY_CONNECTIONS, spec),
      )
      const [own = NONE, guest = NONE] = await cpuOfEach(sides, effort)
      return own / guest
    }
    return [{ row: 'token', values: { putShare: await shareFor('PUT'), getShare: await shareFor('GET') }, errors: [] }]
  },
}

export const tokenRestartJob: Job = {
  rows: [
    {
      name: 'tokens5000',
      title: '5,000 tokens through a restart of all members',
      measures: [
        { id: 'lost', label: 'registrations lost', digits: 0, goal: { of: 'value', bound: 'max', limit: 0 } },
        { id: 'renewedMs', label: 'ms from the kill until all have renewed', digits: 0 },
        { id: 'cpuMicros', label: "members' CPU us/client until then", digits: 0 },
      ],
    },
  ],
  ownCluster: true,
  isOursOnly: true,
  async run({ cluster, effort }) {
    const users = Array.from({ length: Math.min(CLIENTS, 5 * effort.watchers) }, (_, at) => `client${at}`)
    await using root = await enable(cluster, users, '/services/*')
    const ends: (() => Promise<void>)[] = []
    await using stack = new AsyncDisposableStack()
    stack.defer(async () => void (await Promise.all(ends.map((end) => end()))))
    // The agent's heartbeat on one connection, without its watch for drains: 5,000 whole agents are too much for one process.
    const register = async ([id, token]: readonly [string, string]): Promise<void> => {
      const client = new MusterClient({ endpoints: root.endpoints, connectionsMax: 1, auth: { token } })
      const store = clientStore(client, requestTimeoutMs(SETTINGS.refreshMs))
      const registration = new Registration({
        store,
        settings: SETTINGS,
        storeGate: new Semaphore(1),
        heartbeat: new Heartbeat(store, SETTINGS.refreshMs),
        outages: new OutageLog(SILENT),
        log: SILENT,
      })
      ends.push(() => registration.close(false, 0).then(() => client.close()))
      const { instance } = resolveService({ name: 'fleet', id, host: '127.0.0.1', port: 80 }, SETTINGS.ttl)
      registration.setDesired({ ...instance, status: 'passing', since: new Date().toISOString() })
      await registration.settled()
    }
    await inBatches(await inBatches(users, async (id) => [id, await tokenOf(root, id)] as const), register)

    const killedMs = performance.now()
    await cluster.stop()
    for (const member of cluster.members) cluster.startAgain(member)
    await cluster.untilServing()
    const { index } = await root.get('/', { quorum: true })
    const renewed = async (): Promise<number> =>
      (await root.get('/services/fleet')).node.nodes?.filter(({ modifiedIndex = 0 }) => modifiedIndex > index).length ??
      0
    const deadlineMs = performance.now() + 3 * SETTINGS.ttl * 1000
    while ((await renewed()) < users.length && performance.now() < deadlineMs) await rest(1000)
    const values = { renewedMs: performance.now() - killedMs, cpuMicros: cpuMicros(cluster.pids) / users.length }
    // An instance that expired and came back shows only here.
    const { expireCount } = JSON.parse((await root.request('GET', '/v2/stats/store')).text)
    const lost = Math.max(expireCount, users.length - (await renewed()))
    return [{ row: 'tokens5000', values: { ...values, lost }, errors: [] }]
  },
}

export async function inBatches<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (let at = 0; at < items.length; at += AT_ONCE)
    results.push(...(await Promise.all(items.slice(at, at + AT_ONCE).map(work))))
  return results
}

/** Enables authentication, with a role for the users. Guests keep theirs, so both are judged by a pattern. @returns root's client. */
export async function enable(cluster: Cluster, users: readonly string[], pattern: string): Promise<MusterClient> {
  const endpoints = cluster.members.map(({ clientUrl }) => clientUrl)
  await using open = new MusterClient({ endpoints })
  await ask(open, 'POST', '/muster/v1/access', {
    roles: [{ role: 'client', read: [pattern], write: [pattern] }],
    users: [{ user: 'root', roles: [] }, ...users.map((user) => ({ user, roles: ['client'] }))],
  })
  const token = await tokenOf(open, 'root')
  await ask(open, 'PUT', '/v2/auth/enable', {})
  return new MusterClient({ endpoints, auth: { token } })
}

export async function tokenOf(root: MusterClient, user: string): Promise<string> {
  return JSON.parse(await ask(root, 'POST', '/muster/v1/tokens', { user })).token
}

async function ask(client: MusterClient, method: 'PUT' | 'POST', target: string, body: object): Promise<string> {
  const { status, text } = await client.request(method, target, { body })
  if (status >= 300) throw new Error(`${method} ${target}: ${text}`)
  return text
}
