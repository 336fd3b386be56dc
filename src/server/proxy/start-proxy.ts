/**
 * The composition root of a proxy: builds its parts and owns the order of start and stop.
 *
 * Owns: from settings to the proxy's options, where it learns of the first members, and its TLS.
 */

import { join, resolve } from 'node:path'
import type { Logger } from 'pino'
import { fetchListing } from '../../peer/listing.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { refusePlugNPlay } from '../../platform/plug-n-play.ts'
import { StoreError } from '../../store/errors.ts'
import { peerUrlsOf, resolvePeers } from '../bootstrap/initial-cluster.ts'
import type { Config, InitialMember } from '../config/config.ts'
import type { Running } from '../running.ts'
import { advertisedHosts, listenAll } from '../start/listen.ts'
import { openFilesMax } from '../start/open-files.ts'
import { checkProxyProtection } from '../tls/protection.ts'
import type { TlsRole } from '../tls/settings.ts'
import { TlsSide } from '../tls/tls-side.ts'
import { byConnection } from './by-connection.ts'
import { readClusterFile, writeClusterFile } from './cluster-file.ts'
import { ProxyServer } from './proxy-server.ts'

/** What a stopping proxy allows for answers that are still awaited. Milliseconds. */
const DRAIN_MS_MAX = 1500
/** What a member that works may take beside two elections. Milliseconds. */
const ANSWER_MS = 6000
/** The least time that a member gets to answer a probe. Milliseconds. */
const PROBE_MS_MIN = 1000
/** How long a member may take to say who is in the cluster. Milliseconds. */
const LIST_MS_MAX = 5000

/**
 * Starts a proxy. Where the data directory does not say who the members are, discovery or `--initial-cluster` does.
 *
 * @param members who is in the cluster, where that is known already.
 * @throws DiscoveryError, StoreError or TlsError with one sentence for the user.
 */
export async function startProxy(config: Config, log: Logger, members?: readonly InitialMember[]): Promise<Running> {
  refusePlugNPlay()
  checkProxyProtection(config)
  if (config.listenDns !== '') log.warn('--listen-dns is ignored: this is a proxy. "muster dns" answers beside it')
  const dataDir = resolve(config.dataDir)
  const given = members && peerUrlsOf(members)
  const way = config.proxyConnection === '' ? undefined : byConnection(config, log, LIST_MS_MAX)
  const saved = way === undefined ? await readClusterFile(dataDir) : undefined
  const peerUrls = way?.peerUrls ?? saved?.peerUrls ?? given ?? (await resolvePeers(config, { log }))
  const client = await openSide('client', config, log)
  const peer = await openSide('peer', config, log)
  const remember = (urls: readonly string[], identity: ClusterIdentity | undefined): void => {
    writeClusterFile(dataDir, { peerUrls: urls, identity }).catch((error: unknown) => {
      log.warn({ err: error }, 'cannot remember where the members are: the next start asks those of the options')
    })
  }
  // So that the next start is one of a proxy, also when no member was there to be asked.
  if (way === undefined)
    await writeClusterFile(dataDir, saved ?? { peerUrls }).catch((error: unknown) => {
      const sentence = `cannot use "${dataDir}" as data directory: ${messageOf(error)}`
      throw new StoreError('MUSTER_DATA_DIR_UNUSABLE', sentence, { cause: error })
    })
  const proxy = new ProxyServer({
    isReadonly: config.proxy === 'readonly',
    peerUrls,
    givenUrls: saved === undefined ? peerUrls : namedPeers(config),
    findPeers: config.discoverySrv === '' ? undefined : () => resolvePeers(config, { log }),
    identity: saved?.identity,
    failureWaitMs: config.proxyFailureWaitMs,
    refreshMs: config.proxyRefreshIntervalMs,
    dialMsMax: config.proxyDialTimeoutMs,
    writeMsMax: config.proxyWriteTimeoutMs,
    readMsMax: config.proxyReadTimeoutMs,
    // A member answers a write with an error by then, also while others are elected.
    answerMsMax: ANSWER_MS + 2 * config.electionTimeoutMs,
    // Whoever has raised the election timeout expects slow answers.
    probeMs: Math.max(PROBE_MS_MIN, config.electionTimeoutMs),
    list: async (url) => {
      const { members, clusterId, roster } = await fetchListing(url, peer, LIST_MS_MAX)
      return { members, identity: { clusterId, founding: roster?.founding, disks: roster?.disks } }
    },
    remember,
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
    // As in etcd: with no certificates of its own towards clients, it shows members what members show each other.
    tls: client ?? peer,
    ...way,
  })

  let ended: (error: Error | undefined) => void = () => {}
  const finished = new Promise<Error | undefined>((done) => {
    ended = done
  })
  let stopping: Promise<void> | undefined
  const stop = async (): Promise<void> => {
    await proxy.close(DRAIN_MS_MAX)
    client?.close()
    peer?.close()
    ended(undefined)
  }
  return {
    ready: listenAll(config.listenClientUrls, (urls) => proxy.listen(urls), log).then(() => proxy.known),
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

/** Those of `--initial-cluster`. Without that option the list has only this process. */
function namedPeers({ initialCluster, initialAdvertisePeerUrls }: Config): readonly string[] {
  const own = initialAdvertisePeerUrls.map(({ href }) => href)
  return peerUrlsOf(initialCluster).filter((url) => !own.includes(url))
}

function openSide(role: TlsRole, config: Config, log: Logger): Promise<TlsSide | undefined> {
  return TlsSide.open({
    role,
    settings: role === 'client' ? config.clientTls : config.peerTls,
    log,
    ownFolder: join(resolve(config.dataDir), 'fixtures', role),
    hosts: config.listenClientUrls.map(({ host }) => host),
  })
}
