/** Starts Consul servers on free loopback ports, for benchmarks that compare muster with Consul. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from '../tests/support/free-port.ts'
import { getText } from './requests.ts'
import { signalGroup, type Workspace } from './workspace.ts'

const LEADER_POLLS_MAX = 300
/** Consul's connection limit per client address. All benchmark clients share one address. */
const CONNECTIONS_MAX = 1000

export interface RunningServers {
  readonly urls: readonly string[]
  readonly pids: readonly number[]
  stop(): Promise<void>
}

/** Starts the servers and waits until they have a leader. @param extraSettings Settings in HCL that override the defaults here. */
export async function startConsul(
  workspace: Workspace,
  count: number,
  extraSettings: readonly string[] = [],
): Promise<RunningServers> {
  const ports = await Promise.all(
    Array.from({ length: count }, () => Promise.all([freePort(), freePort(), freePort()])),
  )
  const errorFile = join(workspace.createFolder('consul'), 'errors')
  const pids = ports.map(([http, lan, server], at) => {
    const settings = `ports { http=${http} serf_lan=${lan} server=${server} serf_wan=-1 dns=-1 grpc=-1 }
      limits { http_max_conns_per_client=${CONNECTIONS_MAX} } disable_update_check=true`
    const args = [
      ...['agent', '-server', `-bootstrap-expect=${count}`, '-bind=127.0.0.1', '-log-level=error'],
      `-node=c${at}`,
      `-data-dir=${workspace.createFolder('consul')}`,
      `-retry-join=127.0.0.1:${ports[0]?.[1]}`,
      ...[settings, ...extraSettings].map((text) => `-hcl=${text}`),
    ]
    return workspace.spawn('consul', args, { output: 'drop', errorFile }).pid as number
  })
  const urls = ports.map(([http]) => `http://127.0.0.1:${http}`)
  const stop = async (): Promise<void> => pids.forEach((pid) => void signalGroup(pid, 'SIGKILL'))
  const hasLeader = async (url: string): Promise<boolean> =>
    (await getText(`${url}/v1/status/leader`).catch(() => undefined))?.text.includes(':') === true
  for (let polls = 0; polls < LEADER_POLLS_MAX; polls += 1) {
    if (!(await Promise.all(urls.map(hasLeader))).includes(false)) return { urls, pids, stop }
    await sleep(200)
  }
  await stop()
  throw new Error(`Consul has elected no leader: ${readFileSync(errorFile, 'utf8').slice(-2000)}`)
}
