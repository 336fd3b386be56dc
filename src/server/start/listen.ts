/**
 * Binds a member's listen addresses. It skips optional addresses that are unavailable, and explains the failure of required ones.
 */

import { join } from 'node:path'
import type { ConsoleRoutesOptions } from '../../http/muster/console.ts'
import type { HttpServer } from '../../http/server.ts'
import type { Log } from '../../platform/logger.ts'
import { packageFolder } from '../../platform/package-version.ts'
import type { Config, ListenEndpoint } from '../config/config.ts'
import { MemberError } from '../errors.ts'

/**
 * Listens on each URL in turn. An optional URL may fail. An http and an https URL with the same address are opened together.
 *
 * @throws MemberError MUSTER_LISTEN_FAILED, naming the URL and the reason.
 */
export async function listenAll(
  urls: readonly ListenEndpoint[],
  listen: (urls: readonly URL[]) => Promise<void>,
  log: Log,
): Promise<void> {
  const groups = Map.groupBy(urls, (url) => (url.port === 0 ? url : `${url.host} ${url.port}`))
  for (const group of groups.values()) {
    const [url] = group as [ListenEndpoint]
    try {
      await listen(group.map(({ href }) => new URL(href))).catch((error: NodeJS.ErrnoException) => {
        // [::] means all addresses, even on a kernel without IPv6.
        if (url.host !== '::' || error.code !== 'EAFNOSUPPORT') throw error
        return listen(group.map(({ href }) => new URL(href.replace('[::]', '0.0.0.0'))))
      })
    } catch (error) {
      if (!url.optional) throw listenError(url, error)
      log.debug({ url: url.href, err: error }, 'not listening at this default address: it is in use or unavailable')
    }
  }
}

/** Opens the client and metrics ports. @param listensEarly the required ports are already open. @throws as `listenAll`. */
export async function listenForClients(
  { listenMetricsUrls, listenClientUrls }: Pick<Config, 'listenMetricsUrls' | 'listenClientUrls'>,
  http: Pick<HttpServer, 'listen' | 'listenForMetrics'>,
  listensEarly: boolean,
  log: Log,
): Promise<void> {
  const isStillClosed = ({ optional }: ListenEndpoint): boolean => optional || !listensEarly
  await listenAll(listenMetricsUrls.filter(isStillClosed), (urls) => http.listenForMetrics(urls), log)
  await listenAll(listenClientUrls.filter(isStillClosed), (urls) => http.listen(urls), log)
}

/** The hosts in the URLs that a member or a proxy advertises. */
export function advertisedHosts({ advertiseClientUrls, initialAdvertisePeerUrls }: Config): readonly string[] {
  return [...advertiseClientUrls, ...initialAdvertisePeerUrls].map(({ host }) => host)
}

/** The console that the client ports serve, both while the member starts and afterwards. */
export function consoleOptionsOf(config: Config): ConsoleRoutesOptions {
  return { mode: config.console, folder: join(packageFolder(), 'dist', 'console') }
}

function listenError(url: ListenEndpoint, error: unknown): Error {
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  const why =
    code === 'EADDRINUSE'
      ? 'the port is in use by another process'
      : code === 'EACCES'
        ? 'this user may not use the port. Ports below 1024 need the capability CAP_NET_BIND_SERVICE'
        : code === 'EADDRNOTAVAIL'
          ? 'this machine does not have that address'
          : code === 'ENOTFOUND' || code === 'EAI_AGAIN'
            ? 'the name cannot be resolved'
            : error instanceof Error
              ? error.message
              : String(error)
  return new MemberError('MUSTER_LISTEN_FAILED', `cannot listen at ${url.href}: ${why}`, error)
}
