/** Starts three members with TLS for the comparison with today's etcd. Go builds that etcd and the load generator from `go.mod`. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { request } from 'undici'
import { CHECKOUT_ROOT, type Contender, commonFlags } from '../contenders.ts'
import { getText } from '../requests.ts'
import type { Deployment } from '../row.ts'
import { startWithTls } from '../tls-cluster.ts'
import type { Workspace } from '../workspace.ts'

const PROGRAMS = join(CHECKOUT_ROOT, 'node_modules', '.cache', 'bench')

/** Builds a Go package, unless it is up to date. Returns the path of the program. */
export function buildProgram(name: string, goPackage: string): string {
  const program = join(PROGRAMS, name)
  execFileSync('go', ['build', '-buildvcs=false', '-o', program, goPackage], { cwd: import.meta.dirname })
  return program
}

export async function startV3Deployment(contender: Contender, workspace: Workspace): Promise<Deployment> {
  const measured = contender.label === 'etcd' ? currentEtcd() : contender
  const { cluster, endpoints, ca } = await startWithTls(measured, workspace, 3)
  const leader = await cluster.leader()
  const url = endpoints[cluster.members.indexOf(leader)] as string
  return {
    label: measured.label === 'etcd' ? `etcd ${measured.version}` : measured.label,
    url,
    tls: { ca, followerUrls: endpoints.filter((one) => one !== url) },
    cluster,
    pids: cluster.pids,
    hasSameLeader: async () => (await cluster.leader()) === leader,
    stop: () => cluster.stop(),
  }
}

function currentEtcd(): Contender {
  const file = buildProgram('etcd', 'go.etcd.io/etcd/server/v3')
  return {
    label: 'etcd',
    version: /etcd Version: (\S+)/.exec(execFileSync(file, ['--version'], { encoding: 'utf8' }))?.[1] ?? 'unknown',
    command(options) {
      const [plainUrl, tlsUrl = ''] = options.clientUrl.split(',')
      // With a port of its own for HTTP, etcd serves gRPC directly. On a shared port it needs up to twice the CPU.
      const flags = [`--listen-client-http-urls=${plainUrl}`, '--log-level=error']
      return { file, args: [...commonFlags({ ...options, clientUrl: tlsUrl }), ...flags] }
    },
    probes: {
      isServing: async (url) => (await getText(`${url}/health`)).status === 200,
      isLeader: async (url) => /^etcd_server_is_leader 1$/m.test((await getText(`${url}/metrics`)).text),
      async write(url, key, value, dispatcher) {
        const body = JSON.stringify({ key: btoa(key), value: btoa(value) })
        const response = await request(`${url}/v3/kv/put`, { method: 'POST', body, dispatcher })
        await response.body.dump()
        return response.statusCode
      },
    },
  }
}
