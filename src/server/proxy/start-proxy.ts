/**
 * The composition root of a proxy. It derives the proxy's options from the configuration, finds the initial members, sets up TLS, and
 * defines the start and stop order.
 */

import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import type { Logger } from 'pino'
import { LOOPBACK } from '../../client/failover/endpoints.ts'
import { fetchListing } from '../../peer/listing.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { assertNotYarnPnp } from '../../platform/plug-n-play.ts'
import { openFilesMax } from '../../platform/supervisor/open-files-limit.ts'
import { StoreError } from '../../store/errors.ts'
import { peerUrlsOf, resolvePeers } from '../bootstrap/initial-cluster.ts'
import type { Config, InitialClusterMember } from '../config/config.ts'
import { OPTIONS } from '../config/options.ts'
import type { RunningServer } from '../running.ts'
import { advertisedHosts, listenAll } from '../start/listen.ts'
import { checkProxySecurity } from '../tls/security-checks.ts'
import type { TlsRole } from '../tls/settings.ts'
import { TlsSide } from '../tls/tls-side.ts'
import { readClusterFile, writeClusterFile } from './cluster-file.ts'
import { optionsFromConnectionFile } from './connection-file-options.ts'
import { ProxyServer, type ProxyServerOptions } from './proxy-server.ts'

/** The shutdown timeout for draining in-flight requests. */
const DRAIN_MS_MAX = 1500
/** How long a healthy member may take to respond, in addition to two election timeouts. */
const RESPONSE_TIMEOUT_BASE_MS = 6000
/** The minimum probe timeout. */
const PROBE_MS_MIN = 1000
/** The timeout for fetching the member list. */
const MEMBER_LIST_TIMEOUT_MS = 5000

/**
 * Starts a proxy. If the data directory has no saved members, they come from discovery or `--initial-cluster`.
 *
 * @param members the cluster's members, if already known.
 * @throws DiscoveryError, StoreError or TlsError with one sentence for the user.
 */
export async function startProxy(
  config: Config,
  log: Logger,
  members?: readonly InitialClusterMember[],
): Promise<RunningServer> {
  assertNotYarnPnp()
  checkProxySecurity(config)
  if (config.listenDns !== '') log.warn('--listen-dns is ignored: this is a proxy. "muster dns" answers beside it')
  const dataDir = resolve(config.dataDir)
  const knownPeerUrls = members && peerUrlsOf(members)
  const connectionOptions =
    config.proxyConnection === '' ? undefined : optionsFromConnectionFile(config, log, MEMBER_LIST_TIMEOUT_MS)
  const saved = connectionOptions === undefined ? await readClusterFile(dataDir) : undefined
  const peerUrls =
    connectionOptions?.peerUrls ?? saved?.peerUrls ?? knownPeerUrls ?? (await resolvePeers(config, { log }))
  const clientTls = await openTlsSide('client', config, log)
  const peerTls = await openTlsSide('peer', config, log)
  const saveCluster = (urls: readonly string[], identity: ClusterIdentity | undefined): void => {
    writeClusterFile(dataDir, { peerUrls: urls, identity }).catch((error: unknown) => {
      log.warn({ err: error }, 'cannot remember where the members are: the next start asks those of the options')
    })
  }
  // Write the file now, so that the next start is also as a proxy, even if no member has responded by then.
  if (connectionOptions === undefined)
    await writeClusterFile(dataDir, saved ?? { peerUrls }).catch((error: unknown) => {
      const message = `cannot use "${dataDir}" as data directory: ${messageOf(error)}`
      throw new StoreError('MUSTER_DATA_DIR_UNUSABLE', message, { cause: error })
    })
  const proxy = new ProxyServer({
    isReadonly: config.proxy === 'readonly',
    agent: agentOptionsOf(config),
    peerUrls,
    configuredUrls: saved === undefined ? peerUrls : configuredPeerUrls(config),
    findPeers: config.discoverySrv === '' ? undefined : () => resolvePeers(config, { log }),
    identity: saved?.identity,
    failureWaitMs: config.proxyFailureWaitMs,
    refreshIntervalMs: config.proxyRefreshIntervalMs,
    dialTimeoutMs: config.proxyDialTimeoutMs,
    writeTimeoutMs: config.proxyWriteTimeoutMs,
    readTimeoutMs: config.proxyReadTimeoutMs,
    // By then a member responds to a write, at least with an error, even during an election.
    responseTimeoutMs: RESPONSE_TIMEOUT_BASE_MS + 2 * config.electionTimeoutMs,
    // An operator who has raised the election timeout expects slow responses.
    probeMs: Math.max(PROBE_MS_MIN, config.electionTimeoutMs),
    fetchMemberList: async (url) => {
      const { members, clusterId, bindings } = await fetchListing(url, peerTls, MEMBER_LIST_TIMEOUT_MS)
      return { members, identity: { clusterId, founding: bindings?.founding, disks: bindings?.disks } }
    },
    saveCluster,
    log,
    limits: {
      bodyBytesMax: config.maxRequestBytes,
      connectionsMax: config.maxConnections,
      openFilesMax: openFilesMax(),
    },
    ...(config.cors.length === 0 ? {} : { cors: config.cors }),
    hostWhitelist: config.hostWhitelist,
    ownNames: advertisedHosts(config),
    hasCertificateFor: (name) => clientTls?.hasCertificateFor(name) === true,
    makeSecureServer: clientTls?.createServer,
    // As in etcd: without client TLS settings, the proxy presents its peer certificate to the members.
    tls: clientTls ?? peerTls,
    ...connectionOptions,
  })

  let resolveFinished: (error: Error | undefined) => void = () => {}
  const finished = new Promise<Error | undefined>((done) => {
    resolveFinished = done
  })
  let stopping: Promise<void> | undefined
  const stop = async (): Promise<void> => {
    await proxy.close(DRAIN_MS_MAX)
    clientTls?.close()
    peerTls?.close()
    resolveFinished(undefined)
  }
  return {
    ready: listenAll(config.listenClientUrls, (urls) => proxy.listen(urls), log)
      .then(() => proxy.resumeRegistrations())
      .then(() => proxy.hasMembers),
    finished,
    drain: () => proxy.drain(),
    stop: () => {
      stopping ??= stop()
      return stopping
    },
    describe: () => {
      const kind = config.proxy === 'readonly' ? 'read-only proxy' : 'proxy'
      const urls = proxy.addresses().map(({ origin }) => origin)
      return `${kind} "${config.name}" serves clients at ${urls.join(', ')} for the members at ${peerUrls.join(', ')}`
    },
  }
}

function agentOptionsOf(config: Config): NonNullable<ProxyServerOptions['agent']> {
  return {
    // Proxies for several services often share a working directory, and with it the default data directory.
    folder: join(resolve(config.dataDir), 'proxy', `registrations-${config.listenClientUrls[0]?.port}`),
    node: config.name === OPTIONS.name.defaultValue ? hostname() : config.name,
    address: config.advertiseClientUrls.find(({ href }) => !LOOPBACK.test(href))?.host,
  }
}

/** The peer URLs of `--initial-cluster`, except this process's own. Without that option, the list has only this process's URLs. */
function configuredPeerUrls({ initialCluster, initialAdvertisePeerUrls }: Config): readonly string[] {
  const own = initialAdvertisePeerUrls.map(({ href }) => href)
  return peerUrlsOf(initialCluster).filter((url) => !own.includes(url))
}

function openTlsSide(role: TlsRole, config: Config, log: Logger): Promise<TlsSide | undefined> {
  return TlsSide.open({
    role,
    settings: role === 'client' ? config.clientTls : config.peerTls,
    log,
    selfSignedFolder: join(resolve(config.dataDir), 'fixtures', role),
    hosts: config.listenClientUrls.map(({ host }) => host),
  })
}
