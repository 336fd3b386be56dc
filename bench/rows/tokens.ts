/**
 * Measures the cost of a request with a token relative to one without a login (a guest's), and whether 5,000 clients with one token each
 * survive a restart of all members.
 *
 * Those clients share one process, which needs up to 15,000 file descriptors and most of a core. If it is starved of CPU, its renewals come
 * late and the row loses registrations.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { SILENT_LOG } from '../../src/agents/log.ts'
import { createKeyStore, requestTimeoutMs } from '../../src/agents/register/client-store.ts'
import { SharedHeartbeat } from '../../src/agents/register/heartbeat.ts'
import { OutageLog } from '../../src/agents/register/outage-log.ts'
import { Registration } from '../../src/agents/register/registration.ts'
import { Semaphore } from '../../src/agents/register/semaphore.ts'
import { resolveService } from '../../src/agents/register/service.ts'
import { resolveRegistrationOptions } from '../../src/catalog/settings.ts'
import { MusterClient } from '../../src/entry/client.ts'
import type { BenchCluster } from '../cluster.ts'
import { cpuMicros } from '../cpu.ts'
import type { Job } from '../row.ts'
import {
  BUSY_CONNECTIONS,
  cpuRatioMetric,
  measureCpuPerOperation,
  NO_VALUE,
  PUT_SPEC,
  putLoad,
} from './transactions.ts'

const CLIENTS = 5000
const SETTINGS = resolveRegistrationOptions({})
const BATCH_SIZE = 100

export const tokenJob: Job = {
  rows: [
    {
      name: 'token',
      title: 'a request with a token',
      metrics: [cpuRatioMetric('getShare', "a guest's GET"), cpuRatioMetric('putShare', "a guest's PUT")],
    },
  ],
  needsOwnCluster: true,
  isThisCheckoutOnly: true,
  async run({ cluster, workspace, workload }) {
    await using root = await enableAuth(cluster, ['bench'], '/bench/*')
    const authorization = `Bearer ${await createToken(root, 'bench')}`
    // Write every key first. Random PUTs may miss a key, and a GET of that key would fail.
    await putLoad(cluster, workspace, BUSY_CONNECTIONS, { operationsMax: PUT_SPEC.keys }).runFor(0)
    const cpuRatioFor = async (method: 'PUT' | 'GET'): Promise<number> => {
      const loads = [{ method, authorization }, { method }].map((spec) =>
        putLoad(cluster, workspace, BUSY_CONNECTIONS, spec),
      )
      const [withToken = NO_VALUE, guest = NO_VALUE] = await measureCpuPerOperation(loads, workload)
      return withToken / guest
    }
    return [
      { row: 'token', values: { putShare: await cpuRatioFor('PUT'), getShare: await cpuRatioFor('GET') }, errors: [] },
    ]
  },
}

export const tokenRestartJob: Job = {
  rows: [
    {
      name: 'tokens5000',
      title: '5,000 tokens through a restart of all members',
      metrics: [
        { id: 'lost', label: 'registrations lost', digits: 0 },
        { id: 'renewedMs', label: 'ms from the kill until all have renewed', digits: 0 },
        { id: 'cpuMicros', label: "members' CPU us/client until then", digits: 0 },
      ],
    },
  ],
  needsOwnCluster: true,
  isThisCheckoutOnly: true,
  async run({ cluster, workload }) {
    const users = Array.from({ length: Math.min(CLIENTS, 5 * workload.watchers) }, (_, at) => `client${at}`)
    await using root = await enableAuth(cluster, users, '/services/*')
    const cleanups: (() => Promise<void>)[] = []
    await using stack = new AsyncDisposableStack()
    stack.defer(async () => void (await Promise.all(cleanups.map((cleanup) => cleanup()))))
    // Runs only an agent's heartbeat on one connection, without the watch on drain markers. 5,000 complete agents do not fit in one
    // process.
    const register = async ([id, token]: readonly [string, string]): Promise<void> => {
      const client = new MusterClient({ endpoints: root.endpoints, connectionsMax: 1, auth: { token } })
      const store = createKeyStore(client, requestTimeoutMs(SETTINGS.refreshMs))
      const registration = new Registration({
        store,
        settings: SETTINGS,
        storeSemaphore: new Semaphore(1),
        heartbeat: new SharedHeartbeat(store, SETTINGS.refreshMs),
        outageLog: new OutageLog(SILENT_LOG),
        log: SILENT_LOG,
      })
      cleanups.push(() => registration.close(false, 0).then(() => client.close()))
      const { instance } = resolveService({ name: 'fleet', id, host: '127.0.0.1', port: 80 }, SETTINGS.ttl)
      registration.setDesired({ ...instance, status: 'passing', since: new Date().toISOString() })
      await registration.untilStored()
    }
    await inBatches(await inBatches(users, async (id) => [id, await createToken(root, id)] as const), register)

    const killedMs = performance.now()
    await cluster.stop()
    for (const member of cluster.members) cluster.restart(member)
    await cluster.waitUntilServing()
    const { index } = await root.get('/', { quorum: true })
    const countRenewed = async (): Promise<number> =>
      (await root.get('/services/fleet')).node.nodes?.filter(({ modifiedIndex = 0 }) => modifiedIndex > index).length ??
      0
    const deadlineMs = performance.now() + 3 * SETTINGS.ttl * 1000
    while ((await countRenewed()) < users.length && performance.now() < deadlineMs) await sleep(1000)
    const values = { renewedMs: performance.now() - killedMs, cpuMicros: cpuMicros(cluster.pids) / users.length }
    // Only this counter reveals an instance that expired and was registered again.
    const { expireCount } = JSON.parse((await root.request('GET', '/v2/stats/store')).text)
    const lost = Math.max(expireCount, users.length - (await countRenewed()))
    return [{ row: 'tokens5000', values: { ...values, lost }, errors: [] }]
  },
}

export async function inBatches<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (let at = 0; at < items.length; at += BATCH_SIZE)
    results.push(...(await Promise.all(items.slice(at, at + BATCH_SIZE).map(work))))
  return results
}

/**
 * Enables authentication and gives the users a role. Guests keep their role, so both kinds of request are checked against a pattern.
 * @returns A client logged in as root.
 */
export async function enableAuth(
  cluster: BenchCluster,
  users: readonly string[],
  pattern: string,
): Promise<MusterClient> {
  const endpoints = cluster.members.map(({ clientUrl }) => clientUrl)
  await using guestClient = new MusterClient({ endpoints })
  await requestText(guestClient, 'POST', '/muster/v1/access', {
    roles: [{ role: 'client', read: [pattern], write: [pattern] }],
    users: [{ user: 'root', roles: [] }, ...users.map((user) => ({ user, roles: ['client'] }))],
  })
  const token = await createToken(guestClient, 'root')
  await requestText(guestClient, 'PUT', '/v2/auth/enable', {})
  return new MusterClient({ endpoints, auth: { token } })
}

export async function createToken(root: MusterClient, user: string): Promise<string> {
  return JSON.parse(await requestText(root, 'POST', '/muster/v1/tokens', { user })).token
}

async function requestText(
  client: MusterClient,
  method: 'PUT' | 'POST',
  target: string,
  body: object,
): Promise<string> {
  const { status, text } = await client.request(method, target, { body })
  if (status >= 300) throw new Error(`${method} ${target}: ${text}`)
  return text
}
