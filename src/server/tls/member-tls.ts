/**
 * TLS of a member: one side towards clients, one between members.
 *
 * Owns: from settings to the two sides, and the warning about an open peer port. Leaves to others: TLS itself (`tls-side.ts`).
 */

import { join, resolve } from 'node:path'
import type { Log } from '../../platform/logger.ts'
import type { Config, ListenEndpoint, TlsConfig } from '../config/config.ts'
import { openPeerUrls, PROTECT_PEER_PORT } from './protection.ts'
import { canServe, isConfigured, TlsError, type TlsRole } from './settings.ts'
import type { TlsSide } from './tls-side.ts'

/** Undefined where a side is not configured. */
export interface MemberTls {
  readonly client: TlsSide | undefined
  readonly peer: TlsSide | undefined
  /** Stops looking at the files. */
  close(): void
}

/**
 * Opens both sides. The data directory has to be there: certificates of our own are kept in it.
 *
 * @throws TlsError with one sentence for the user.
 */
export async function openTls(config: Config, log: Log): Promise<MemberTls> {
  // Authentication may be enabled while the member runs, so this is logged in either case.
  const open = openPeerUrls(config)
  if (open.length > 0) {
    log.warn(
      {},
      `the peer port is open to the network without certificates (${open.join(', ')}): any client that reaches it can act as a member and remove ` +
        `a stopped one, even if authentication is enabled. ${PROTECT_PEER_PORT}, or let a firewall admit only members and list the URLs in --allow-insecure-urls`,
    )
  }
  // Metrics are served to clients of another kind, with the same certificates.
  const clientUrls = [...config.listenClientUrls, ...config.listenMetricsUrls]
  const client = await openSide('client', config.clientTls, clientUrls, config, log)
  try {
    const peer = await openSide('peer', config.peerTls, config.listenPeerUrls, config, log)
    return {
      client,
      peer,
      close: () => {
        client?.close()
        peer?.close()
      },
    }
  } catch (error) {
    client?.close()
    throw error
  }
}

/** Files that no URL of this side needs are not read for clients; other members may still be dialled with theirs. */
async function openSide(
  role: TlsRole,
  settings: TlsConfig,
  urls: readonly ListenEndpoint[],
  { dataDir, advertiseClientUrls, initialAdvertisePeerUrls }: Config,
  log: Log,
): Promise<TlsSide | undefined> {
  const secure = urls.find(({ protocol }) => protocol === 'https')
  if (secure !== undefined && !canServe(settings)) {
    throw new TlsError(
      'MUSTER_TLS_SETTINGS',
      `cannot listen on TLS for ${secure.href}: KeyFile and CertFile are not presented`,
    )
  }
  if (!isConfigured(settings) || (role === 'client' && secure === undefined)) return undefined
  // Read from disk only where it is needed: without TLS a start is faster by that.
  const { TlsSide } = await import('./tls-side.ts')
  const advertised = role === 'client' ? advertiseClientUrls : initialAdvertisePeerUrls
  return TlsSide.open({
    role,
    settings,
    log,
    ownFolder: join(resolve(dataDir), 'fixtures', role),
    hosts: urls.map(({ host }) => host),
    advertised: advertised.filter(({ protocol }) => protocol === 'https').map(({ host }) => host),
  })
}
