/**
 * Configures a proxy to reach its cluster through a connection file (endpoints, CA and token), like any client. It then needs no peer
 * certificate.
 *
 * The proxy finds the members at their client URLs, and adds the file's current token to requests. A program such as Traefik, which reads
 * its credentials only once, thus keeps working when the token is rotated.
 */

import type { ConnectionOptions } from 'node:tls'
import { Members } from '../../client/cluster/members.ts'
import { readConnectionFile } from '../../client/transport/connection-file.ts'
import { ClientCredentials, type ClientTls } from '../../client/transport/credentials.ts'
import { Http } from '../../client/transport/http.ts'
import { UndiciTransport } from '../../client/transport/undici-transport.ts'
import type { Log } from '../../platform/logger.ts'
import { verifyingOptions } from '../../platform/tls-trust.ts'
import type { Config } from '../config/config.ts'
import { MemberError } from '../errors.ts'
import type { ProxyServerOptions } from './proxy-server.ts'

const LOOPBACK = /^(127\.|::1$)/

/** In this mode the `peerUrls` are client URLs. */
type ConnectionFileOptions = Pick<
  ProxyServerOptions,
  'peerUrls' | 'configuredUrls' | 'findPeers' | 'fetchMemberList' | 'tls' | 'defaultAuthorization' | 'saveCluster'
>

/** @throws MemberError MUSTER_PROXY_CONNECTION */
export function optionsFromConnectionFile(
  { proxyConnection: connectionFile, listenClientUrls }: Config,
  log: Log,
  timeoutMs: number,
): ConnectionFileOptions {
  const sources = { auth: { connectionFile }, tls: { connectionFile } }
  const isLoopbackOnly = listenClientUrls.every(({ host }) => LOOPBACK.test(host))
  let credentials: ClientCredentials
  try {
    credentials = new ClientCredentials({ ...sources, logger: log })
    if (credentials.authorization !== undefined && !isLoopbackOnly)
      throw new RangeError(
        `any client of this proxy would get the token of ${connectionFile}: listen on loopback, or remove the token`,
      )
  } catch (error) {
    throw new MemberError('MUSTER_PROXY_CONNECTION', (error as Error).message, error)
  }
  let cachedTls: { readonly tls: ClientTls; readonly options: ConnectionOptions } | undefined
  const { endpoints } = readConnectionFile(connectionFile)
  return {
    peerUrls: endpoints,
    configuredUrls: endpoints,
    findPeers: async () => readConnectionFile(connectionFile).endpoints,
    saveCluster: () => {},
    fetchMemberList: async (url) => {
      const options = { endpoints: [url], tls: sources.tls, timeoutMs, retry: { attemptsMax: 1 } }
      const http = new Http(options, (settings) => new UndiciTransport(settings))
      const listed = await new Members(http).list().finally(() => http.close())
      const members = listed.map((member) => {
        // Skip plain HTTP URLs if the endpoint uses TLS, so that the token is never sent unencrypted.
        const clientURLs = member.clientURLs.filter(
          (clientUrl) => clientUrl.startsWith('https:') || !url.startsWith('https:'),
        )
        return { clientURLs, peerURLs: clientURLs }
      })
      // Keep the given endpoint too. The advertised URLs may be unreachable from here, or lead to another cluster.
      const { origin, pathname } = new URL(url)
      const isAdvertised = members.some(({ clientURLs }) =>
        clientURLs.some((clientUrl) => URL.parse(clientUrl)?.origin === origin),
      )
      if (!isAdvertised && pathname === '/') members.push({ clientURLs: [origin], peerURLs: [url] })
      return { members, identity: http.clusterGuard.identity }
    },
    tls: {
      connectOptions: () => {
        const tls = credentials.tls()
        if (cachedTls?.tls !== tls) cachedTls = { tls, options: verifyingOptions(tls) }
        return cachedTls.options
      },
    },
    defaultAuthorization: () => {
      credentials.rereadTokenIfDue()
      return isLoopbackOnly ? credentials.authorization : undefined
    },
  }
}
