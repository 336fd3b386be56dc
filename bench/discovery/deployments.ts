/**
 * Starts the servers that the discovery benchmarks share, and loads the services into them.
 *
 * With TLS, muster also checks the token of a non-root user. etcd and Consul run without auth, because etcd's v2 API would check a bcrypt
 * hash on every request and that would dominate the results.
 */

import { freePort } from '../../tests/support/free-port.ts'
import type { BenchLogin } from '../clients/requests.ts'
import { BenchCluster } from '../cluster.ts'
import { startConsul } from '../consul.ts'
import { type Contender, isInstalled, withFlags } from '../contenders.ts'
import type { Deployment, DeploymentKind } from '../row.ts'
import { createToken, enableAuth } from '../rows/tokens.ts'
import { createCertificates, startWithTls } from '../tls-cluster.ts'
import { startV3Deployment } from '../v3/deployment.ts'
import type { Workspace } from '../workspace.ts'
import { fillCatalog, fillConsul, fillKeys } from './services.ts'

const USER = 'shop'

/** Returns undefined if the deployment needs Consul and Consul is not installed. */
export async function startDeployment(
  { api, hasTls }: DeploymentKind,
  contender: Contender,
  workspace: Workspace,
): Promise<Deployment | undefined> {
  if (api === 'v3') return startV3Deployment(contender, workspace)
  const { label } = contender
  const isEtcd = label === 'etcd'
  if (api === 'catalog' && isEtcd) return isInstalled('consul') ? startConsulDeployment(hasTls, workspace) : undefined
  const dns = api === 'catalog' ? { port: await freePort(), domain: 'muster' } : undefined
  const configured = withFlags(contender, dns === undefined ? [] : [`--listen-dns=127.0.0.1:${dns.port}`])
  const count = api === 'catalog' ? 1 : 3
  const { cluster, endpoints } = hasTls
    ? await startWithTls(configured, workspace, count)
    : { cluster: await BenchCluster.start(configured, workspace, [], count), endpoints: [] }
  try {
    const leader = await cluster.leader()
    await (api === 'catalog' ? fillCatalog : fillKeys)(leader.clientUrl)
    const login = hasTls && !isEtcd ? await logIn(cluster) : undefined
    const url = endpoints[cluster.members.indexOf(leader)] ?? leader.clientUrl
    const hasSameLeader = async (): Promise<boolean> => (await cluster.leader()) === leader
    return { label, url, login, dns, cluster, pids: cluster.pids, hasSameLeader, stop: () => cluster.stop() }
  } catch (error) {
    await cluster.stop()
    throw error
  }
}

async function logIn(cluster: BenchCluster): Promise<BenchLogin> {
  await using root = await enableAuth(cluster, [USER], '/services/*')
  return { user: USER, token: await createToken(root, USER) }
}

async function startConsulDeployment(hasTls: boolean, workspace: Workspace): Promise<Deployment> {
  const { certFile, keyFile } = await createCertificates(workspace)
  const [port, tlsPort] = await Promise.all([freePort(), freePort()])
  const { urls, pids, stop } = await startConsul(workspace, 1, [
    `ports { dns=${port} https=${tlsPort} } cert_file="${certFile}" key_file="${keyFile}"`,
    // With the default multiplier, the first election would take up to ten seconds.
    'performance { raft_multiplier=1 }',
  ])
  const [plainUrl = ''] = urls
  try {
    await fillConsul(plainUrl)
  } catch (error) {
    await stop()
    throw error
  }
  const url = hasTls ? `https://127.0.0.1:${tlsPort}` : plainUrl
  return { label: 'Consul', url, dns: { port, domain: 'consul' }, pids, hasSameLeader: async () => true, stop }
}
