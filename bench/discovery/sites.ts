/**
 * Starts the servers that the rows of discovery share, with their services in them.
 *
 * With TLS, muster also checks the token of a user who is not root. etcd and Consul get no login: etcd's v2 API would check a bcrypt hash
 * for every request, and the rows would measure nothing else.
 */

import { freePort } from '../../tests/support/free-port.ts'
import type { Login } from '../clients/requests.ts'
import { Cluster } from '../cluster.ts'
import { startConsul } from '../consul.ts'
import { type Contender, isInstalled, withFlags } from '../contenders.ts'
import type { Site, SiteKind } from '../row.ts'
import { enable, tokenOf } from '../rows/tokens.ts'
import { certificates, startWithTls } from '../tls-cluster.ts'
import type { Workspace } from '../workspace.ts'
import { fillCatalog, fillConsul, fillKeys } from './services.ts'

const USER = 'shop'

/** Undefined where it would take Consul, and that is not installed. */
export async function startSite(
  { api, hasTls }: SiteKind,
  contender: Contender,
  workspace: Workspace,
): Promise<Site | undefined> {
  const { label } = contender
  const isEtcd = label === 'etcd'
  if (api === 'catalog' && isEtcd) return isInstalled('consul') ? consulSite(hasTls, workspace) : undefined
  const dns = api === 'catalog' ? { port: await freePort(), domain: 'muster' } : undefined
  const own = withFlags(contender, dns === undefined ? [] : [`--listen-dns=127.0.0.1:${dns.port}`])
  const count = api === 'catalog' ? 1 : 3
  const { cluster, endpoints } = hasTls
    ? await startWithTls(own, workspace, count)
    : { cluster: await Cluster.start(own, workspace, [], count), endpoints: [] }
  try {
    const leader = await cluster.leader()
    await (api === 'catalog' ? fillCatalog : fillKeys)(leader.clientUrl)
    const login = hasTls && !isEtcd ? await logIn(cluster) : undefined
    const url = endpoints[cluster.members.indexOf(leader)] ?? leader.clientUrl
    const isLeading = async (): Promise<boolean> => (await cluster.leader()) === leader
    return { label, url, login, dns, cluster, pids: cluster.pids, isLeading, stop: () => cluster.stop() }
  } catch (error) {
    await cluster.stop()
    throw error
  }
}

async function logIn(cluster: Cluster): Promise<Login> {
  await using root = await enable(cluster, [USER], '/services/*')
  return { user: USER, token: await tokenOf(root, USER) }
}

async function consulSite(hasTls: boolean, workspace: Workspace): Promise<Site> {
  const { certFile, keyFile } = await certificates(workspace)
  const [port, tlsPort] = await Promise.all([freePort(), freePort()])
  const { urls, pids, stop } = await startConsul(workspace, 1, [
    `ports { dns=${port} https=${tlsPort} } cert_file="${certFile}" key_file="${keyFile}"`,
    // The first election would take up to ten seconds.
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
  return { label: 'Consul', url, dns: { port, domain: 'consul' }, pids, isLeading: async () => true, stop }
}
