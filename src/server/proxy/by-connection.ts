/**
 * A proxy that reaches its cluster as any client does, by a connection file. It needs no certificate of a member.
 *
 * Owns: finding the members at their client ports, and lending the token. That lets a program such as Traefik, which reads its own
 * credentials only once, outlive a token.
 */

import type { ConnectionOptions } from 'node:tls'
import { Members } from '../../client/cluster/members.ts'
import { readConnection } from '../../client/transport/connection-file.ts'
import { ClientCredentials, type ClientTls } from '../../client/transport/credentials.ts'
import { Http } from '../../client/transport/http.ts'
import { UndiciTransport } from '../../client/transport/undici-transport.ts'
import type { Log } from '../../platform/logger.ts'
import { verifyingOptions } from '../../platform/tls-trust.ts'
import type { Config } from '../config/config.ts'
import { MemberError } from '../errors.ts'
import type { ProxyServerOptions } from './proxy-server.ts'

const LOOPBACK = /^(127\.|::1$)/

/** Client URLs stand where other proxies have peer URLs. */
type Way = Pick<ProxyServerOptions, 'peerUrls' | 'givenUrls' | 'findPeers' | 'list' | 'tls' | 'login' | 'remember'>

/** @throws MemberError MUSTER_PROXY_CONNECTION */
export function byConnection(
  { proxyConnection: connectionFile, listenClientUrls }: Config,
  log: Log,
  timeoutMs: number,
): Way {
  const sources = { auth: { connectionFile }, tls: { connectionFile } }
  const isLocal = listenClientUrls.every(({ host }) => LOOPBACK.test(host))
  let credentials: ClientCredentials
  try {
    credentials = new ClientCredentials({ ...sources, logger: log })
    if (credentials.authorization !== undefined && !isLocal)
      throw new RangeError(
        `whoever reaches this proxy would get the token of ${connectionFile}: listen on loopback, or remove the token`,
      )
  } catch (error) {
    throw new MemberError('MUSTER_PROXY_CONNECTION', (error as Error).message, error)
  }
  let trust: { readonly tls: ClientTls; readonly options: ConnectionOptions } | undefined
  const { endpoints } = readConnection(connectionFile)
  return {
    peerUrls: endpoints,
    givenUrls: endpoints,
    findPeers: async () => readConnection(connectionFile).endpoints,
    remember: () => {},
    list: async (url) => {
      const options = { endpoints: [url], tls: sources.tls, timeoutMs, retry: { attemptsMax: 1 } }
      const http = new Http(options, (settings) => new UndiciTransport(settings))
      const listed = await new Members(http).list().finally(() => http.close())
      const members = listed.map((member) => {
        // The token must not go out in the clear because a member also listens without TLS.
        const clientURLs = member.clientURLs.filter((own) => own.startsWith('https:') || !url.startsWith('https:'))
        return { clientURLs, peerURLs: clientURLs }
      })
      // What the members advertise may lead nowhere from here, or to another cluster.
      const { origin, pathname } = new URL(url)
      const isAdvertised = members.some(({ clientURLs }) => clientURLs.some((own) => URL.parse(own)?.origin === origin))
      if (!isAdvertised && pathname === '/') members.push({ clientURLs: [origin], peerURLs: [url] })
      return { members, identity: http.cluster.identity }
    },
    tls: {
      connectOptions: () => {
        const tls = credentials.tls()
        if (trust?.tls !== tls) trust = { tls, options: verifyingOptions(tls) }
        return trust.options
      },
    },
    login: () => {
      credentials.rereadTokenIfDue()
      return isLocal ? credentials.authorization : undefined
    },
  }
}
