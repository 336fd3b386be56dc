/**
 * Sets up a member's TLS for its two sides, client and peer connections, and warns about an unprotected peer port.
 */

import { join, resolve } from 'node:path'
import type { Log } from '../../platform/logger.ts'
import type { Config, ListenEndpoint, TlsConfig } from '../config/config.ts'
import type { PinnedFiles } from './certificates.ts'
import { PEER_PORT_ADVICE, unprotectedPeerUrls } from './security-checks.ts'
import { canServe, isConfigured, TlsError, type TlsRole } from './settings.ts'
import type { TlsSide } from './tls-side.ts'

/** A side that is not configured is undefined. */
export interface MemberTls {
  readonly client: TlsSide | undefined
  readonly peer: TlsSide | undefined
  /** Stops polling the certificate files. */
  close(): void
}

/**
 * Opens both sides. The data directory must exist, since self-signed certificates are stored in it.
 *
 * @throws TlsError with one sentence for the user.
 */
export async function openTls(config: Config, log: Log, folder?: PinnedFiles): Promise<MemberTls> {
  // Authentication may be enabled while the member runs, so this is logged in either case.
  const unprotectedUrls = unprotectedPeerUrls(config)
  if (unprotectedUrls.length > 0) {
    log.warn(
      {},
      `the peer port is open to the network without certificates (${unprotectedUrls.join(', ')}): any client that reaches it can act as a member and remove ` +
        `a stopped one, even if authentication is enabled. ${PEER_PORT_ADVICE}, or let a firewall admit only members and list the URLs in --allow-insecure-urls`,
    )
  }
  // The metrics listeners use the client side's certificates.
  const clientUrls = [...config.listenClientUrls, ...config.listenMetricsUrls]
  const client = await openSide('client', config.clientTls, clientUrls, config, log, folder)
  try {
    const peer = await openSide('peer', config.peerTls, config.listenPeerUrls, config, log, folder)
    folder?.onChange(() => Promise.all([client?.checkNow(), peer?.checkNow()]))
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

/**
 * The client files are read only if there is an https listen URL. The peer files are read regardless, since they may be needed to dial
 * other members.
 */
async function openSide(
  role: TlsRole,
  settings: TlsConfig,
  urls: readonly ListenEndpoint[],
  { dataDir, advertiseClientUrls, initialAdvertisePeerUrls }: Config,
  log: Log,
  pinnedFiles: PinnedFiles | undefined,
): Promise<TlsSide | undefined> {
  const httpsUrl = urls.find(({ protocol }) => protocol === 'https')
  if (httpsUrl !== undefined && !canServe(settings)) {
    throw new TlsError(
      'MUSTER_TLS_SETTINGS',
      `cannot listen on TLS for ${httpsUrl.href}: KeyFile and CertFile are not presented`,
    )
  }
  if (!isConfigured(settings) || (role === 'client' && httpsUrl === undefined)) return undefined
  // Imported lazily, which makes a start without TLS faster.
  const { TlsSide } = await import('./tls-side.ts')
  const advertised = role === 'client' ? advertiseClientUrls : initialAdvertisePeerUrls
  return TlsSide.open({
    role,
    settings,
    log,
    pinnedFiles,
    selfSignedFolder: join(resolve(dataDir), 'fixtures', role),
    hosts: urls.map(({ host }) => host),
    advertisedHosts: advertised.filter(({ protocol }) => protocol === 'https').map(({ host }) => host),
  })
}
