/**
 * The composition root of a proxy. It derives the proxy's options from the configuration, finds the initial members, sets up TLS, and
 * defines the start and stop order.
 */

import { join, resolve } from 'node:path'
import type { Logger } from 'pino'
import { fetchListing } from '../../peer/listing.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { refusePlugNPlay } from '../../platform/plug-n-play.ts'
import { StoreError } from '../../store/errors.ts'
import { peerUrlsOf, resolvePeers } from '../bootstrap/initial-cluster.ts'
import type { Config, InitialClusterMember } from '../config/config.ts'
import type { RunningServer } from '../running.ts'
import { advertisedHosts, listenAll } from '../start/listen.ts'
import { openFilesMax } from '../start/open-files.ts'
import { checkProxyProtection } from '../tls/protection.ts'
import type { TlsRole } from '../tls/settings.ts'
import { TlsSide } from '../tls/tls-side.ts'
import { readClusterFile, writeClusterFile } from './cluster-file.ts'
import { optionsFromConnectionFile } from './connection-file-options.ts'
import { ProxyServer } from './proxy-server.ts'

/** The shutdown timeout for draining in-flight requests. */
const DRAIN_MS_MAX = 1500
/** How long a healthy member may take to respond, in addition to two election timeouts. */
const RESPONSE_MS_BASE = 6000
/** The minimum probe timeout. */
const PROBE_MS_MIN = 1000
/** The timeout for fetching the member list. */
const LIST_MS_MAX = 5000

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
  refusePlugNPlay()
  checkProxyProtection(config)
  if (config.listenDns !== '') log.warn('--listen-dns is ignored: this is a proxy. "muster dns" answers beside it')
  const dataDir = resolve(config.dataDir)
  const given = members && peerUrlsOf(members)
  const connectionOptions =
    config.proxyConnection === '' ? undefined : optionsFromConnectionFile(config, log, LIST_MS_MAX)
  const saved = connectionOptions === undefined ? await readClusterFile(dataDir) : undefined
  const peerUrls = connectionOptions?.peerUrls ?? saved?.peerUrls ?? given ?? (await resolvePeers(config, { log }))
  const client = await openTlsSide('client', config, log)
  const peer = await openTlsSide('peer', config, log)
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
    peerUrls,
    givenUrls: saved === undefined ? peerUrls : configuredPeerUrls(config),
    findPeers: config.discoverySrv === '' ? undefined : () => resolvePeers(config, { log }),
    identity: saved?.identity,
    failureWaitMs: config.proxyFailureWaitMs,
    refreshMs: config.proxyRefreshIntervalMs,
    dialMsMax: config.proxyDialTimeoutMs,
    writeMsMax: config.proxyWriteTimeoutMs,
    readMsMax: config.proxyReadTimeoutMs,
    // By then a member responds to a write, at least with an error, even during an election.
    responseMsMax: RESPONSE_MS_BASE + 2 * config.electionTimeoutMs,
    // An operator who has raised the election timeout expects slow responses.
    probeMs: Math.max(PROBE_MS_MIN, config.electionTimeoutMs),
    list: async (url) => {
      const { members, clusterId, roster } = await fetchListing(url, peer, LIST_MS_MAX)
      return { members, identity: { clusterId, founding: roster?.founding, disks: roster?.disks } }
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
    hasCertificateFor: (name) => client?.hasCertificateFor(name) === true,
    makeSecureServer: client?.createServer,
    // As in etcd: without client TLS settings, the proxy presents its peer certificate to the members.
    tls: client ?? peer,
    ...connectionOptions,
  })

  let resolveFinished: (error: Error | undefined) => void = () => {}
  const finished = new Promise<Error | undefined>((done) => {
    resolveFinished = done
  })
  let stopping: Promise<void> | undefined
  const stop = async (): Promise<void> => {
    await proxy.close(DRAIN_MS_MAX)
    client?.close()
    peer?.close()
    resolveFinished(undefined)
  }
  return {
    ready: listenAll(config.listenClientUrls, (urls) => proxy.listen(urls), log).then(() => proxy.hasMembers),
    finished,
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

/** The peer URLs of `--initial-cluster`, except this process's own, which are all that the list has without that option. */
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
