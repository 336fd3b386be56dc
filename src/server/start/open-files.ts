/**
 * Divides the process's open-file limit between the store and the listeners, so that clients cannot use up the descriptors that the store
 * needs. LevelDB fails permanently if it cannot open its next log.
 *
 * The HTTP and peer servers enforce the resulting limits.
 */

import { dnsFilesMax } from '../../agents/dns/server.ts'
import { HTTP_LIMITS } from '../../http/limits.ts'
import { PEER_LIMITS } from '../../peer/options.ts'
import type { Log } from '../../platform/logger.ts'
import { openFilesMax } from '../../platform/supervisor/open-files-limit.ts'
import { dnsSettings } from '../clients/dns.ts'
import type { Config } from '../config/config.ts'
import { MemberError } from '../errors.ts'

/**
 * The descriptors that a member needs besides incoming connections. As measured, Node.js uses 23, each listener one, and each of two or
 * three LevelDBs 4 when idle and 6 when busy (it maps its tables and closes them). The rest is for log and history files, streams and
 * snapshots to other members, DNS lookups, and certificate reloads.
 */
export const RESERVED_FILES = 128
/** The fraction that peer connections may use if the limit is tight. */
const PEER_FRACTION = 1 / 4
/** The minimum for each peer port. Another member connects once for its stream and once for a snapshot. */
const PEER_CONNECTIONS_MIN = 16
/** A warning is logged if clients get less than this fraction of the configured connections. A small shortfall is not worth reporting. */
const WARNING_FRACTION = 1 / 2
/** A member with fewer client connections is useless. */
const CLIENT_CONNECTIONS_MIN = 16

/** The configured numbers of connections, and the process's open-file limit. */
export interface FileDemand {
  /** Infinity if unlimited. */
  readonly filesMax: number
  readonly clientConnections: number
  /** For the listeners that serve only metrics. */
  readonly metricsConnections: number
  /** For each peer URL. */
  readonly peerConnections: number
  readonly peerUrlCount: number
  /** For the DNS server. */
  readonly dnsFiles: number
}

/** The numbers of connections that fit within the limit. */
export interface FileBudget {
  /** The process's open-file limit. */
  readonly filesMax: number
  readonly clientConnections: number
  readonly metricsConnections: number
  readonly peerConnections: number
}

/** Computes the budget for a member with this configuration. @throws as `allocateOpenFiles`; DnsError on invalid DNS settings. */
export function fileBudgetOf(config: Config): FileBudget {
  const dns = dnsSettings(config)
  return allocateOpenFiles({
    filesMax: openFilesMax(),
    clientConnections: config.maxConnections,
    metricsConnections: config.listenMetricsUrls.length > 0 ? HTTP_LIMITS.metricsConnectionsMax : 0,
    peerConnections: PEER_LIMITS.connectionsMax,
    peerUrlCount: config.listenPeerUrls.length,
    dnsFiles: dns === undefined ? 0 : dnsFilesMax(dns),
  })
}

/** Warns if clients get far fewer connections than configured. */
export function warnIfFewConnections(
  budget: FileBudget,
  { maxConnections }: Pick<Config, 'maxConnections'>,
  log: Log,
): void {
  const { filesMax: openFilesMax, clientConnections: connectionsMax } = budget
  if (connectionsMax >= maxConnections * WARNING_FRACTION) return
  log.warn(
    { openFilesMax, maxConnections, connectionsMax },
    'fewer connections of clients are accepted than --max-connections says, because the limit of open files is too low: raise "ulimit -n" (LimitNOFILE), or lower --max-connections',
  )
}

/**
 * Grants the whole demand if it fits. Otherwise peers and metrics get a fixed part, and clients get the rest.
 *
 * @throws MemberError MUSTER_FEW_OPEN_FILES if too few remain for clients.
 */
export function allocateOpenFiles(demand: FileDemand): FileBudget {
  const { filesMax, clientConnections, metricsConnections, peerConnections, peerUrlCount } = demand
  const reservedFiles = RESERVED_FILES + demand.dnsFiles
  if (reservedFiles + clientConnections + metricsConnections + peerConnections * peerUrlCount <= filesMax) return demand
  const availableFiles = filesMax - reservedFiles
  const peerPart = Math.floor((availableFiles * PEER_FRACTION) / Math.max(peerUrlCount, 1))
  const peers = Math.min(peerConnections, Math.max(peerPart, PEER_CONNECTIONS_MIN))
  const metrics = Math.min(metricsConnections, CLIENT_CONNECTIONS_MIN)
  const clients = Math.min(clientConnections, availableFiles - peers * peerUrlCount - metrics)
  const clientsMin = Math.min(clientConnections, CLIENT_CONNECTIONS_MIN)
  if (clients < clientsMin) {
    const needed = reservedFiles + PEER_CONNECTIONS_MIN * peerUrlCount + metrics + clientsMin
    throw new MemberError(
      'MUSTER_FEW_OPEN_FILES',
      `cannot start: this process may have ${filesMax} files open, and a member needs ${needed} at the least; raise "ulimit -n" (LimitNOFILE)`,
    )
  }
  return { filesMax, clientConnections: clients, metricsConnections: metrics, peerConnections: peers }
}
