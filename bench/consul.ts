/** Consul's servers on free ports of loopback, for what is measured beside them. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as rest } from 'node:timers/promises'
import { freePort } from '../tests/support/free-port.ts'
import { getText } from './requests.ts'
import { signalGroup, type Workspace } from './workspace.ts'

const LEADER_LOOKS_MAX = 300
/** All clients come from one address. */
const CONNECTIONS_MAX = 1000

export interface Servers {
  readonly urls: readonly string[]
  readonly pids: readonly number[]
  stop(): Promise<void>
}

/** Waits until they have a leader. @param more Settings in HCL, which override those here. */
export async function startConsul(workspace: Workspace, count: number, more: readonly string[] = []): Promise<Servers> {
  const ports = await Promise.all(
    Array.from({ length: count }, () => Promise.all([freePort(), freePort(), freePort()])),
  )
  const errorFile = join(workspace.folder('consul'), 'errors')
  const pids = ports.map(([http, lan, server], at) => {
    const settings = `ports { http=${http} serf_lan=${lan} server=${server} serf_wan=-1 dns=-1 grpc=-1 }
      limits { http_max_conns_per_client=${CONNECTIONS_MAX} } disable_update_check=true`
    const args = [
      ...['agent', '-server', `-bootstrap-expect=${count}`, '-bind=127.0.0.1', '-log-level=error'],
      `-node=c${at}`,
      `-data-dir=${workspace.folder('consul')}`,
      `-retry-join=127.0.0.1:${ports[0]?.[1]}`,
      ...[settings, ...more].map((text) => `-hcl=${text}`),
    ]
    return workspace.spawn('consul', args, { output: 'drop', errorFile }).pid as number
  })
  const urls = ports.map(([http]) => `http://127.0.0.1:${http}`)
  const stop = async (): Promise<void> => pids.forEach((pid) => void signalGroup(pid, 'SIGKILL'))
  const hasLeader = async (url: string): Promise<boolean> =>
    (await getText(`${url}/v1/status/leader`).catch(() => undefined))?.text.includes(':') === true
  for (let looks = 0; looks < LEADER_LOOKS_MAX; looks += 1) {
    if (!(await Promise.all(urls.map(hasLeader))).includes(false)) return { urls, pids, stop }
    await rest(200)
  }
  await stop()
  throw new Error(`Consul has elected no leader: ${readFileSync(errorFile, 'utf8').slice(-2000)}`)
}
