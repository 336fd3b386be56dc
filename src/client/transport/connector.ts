/**
 * Opens connections for undici, over TCP, TLS or the client's custom `connect` function, and checks their cluster identity.
 */

import type { Socket } from 'node:net'
import { buildConnector } from 'undici'
import { dnsCache } from '../../platform/dns-cache.ts'
import { verifyingOptions } from '../../platform/tls-trust.ts'
import type { ConnectionGuard } from '../failover/cluster-guard.ts'
import { type ClientSettings, CONNECT_MS_MAX } from '../options.ts'
import type { ClientTls } from './credentials.ts'
import { certificateAlertOf } from './tls-failures.ts'

/** The idle time before TCP keep-alive probes start. */
const KEEP_ALIVE_MS = 10_000

/** @param onSocket Gets the TCP socket while it is still connecting. */
export type Connector = (
  target: buildConnector.Options,
  done: buildConnector.Callback,
  onSocket?: (socket: Socket) => void,
) => void

/** @param timeout Milliseconds for TCP and TLS together, and again for the cluster check. 0 if the caller has its own timeout. */
export function connectorOf({ credentials, connect, connectionGuard }: ClientSettings, timeout: number): Connector {
  const options = { timeout, allowH2: false, keepAliveInitialDelay: KEEP_ALIVE_MS, lookup: dnsCache.lookup }
  const plain = buildConnector(options)
  let secure: { readonly tls: ClientTls; readonly connector: buildConnector.connector } | undefined
  // Build a new connector when the certificates change, or resumed TLS sessions would keep using the old one.
  const secureConnector = (): buildConnector.connector => {
    const tls = credentials.tls()
    if (secure?.tls !== tls) secure = { tls, connector: buildConnector({ ...options, ...verifyingOptions(tls) }) }
    return secure.connector
  }
  const open = async (...[target, ready, onSocket]: Parameters<Connector>): Promise<void> => {
    const origin = `${target.protocol}//${target.host}`
    const done = withClusterCheck(connectionGuard, origin, timeout, ready)
    const custom = connect(origin)
    // undici needs only the Duplex part of a socket. It does not support a synchronous callback.
    if (custom !== undefined) return queueMicrotask(() => done(null, custom as Socket))
    await dnsCache.preResolve(origin, CONNECT_MS_MAX)
    const connector = target.protocol === 'https:' ? secureConnector() : plain
    // undici returns the socket, although its types do not declare that.
    const socket: unknown = connector(target, (...outcome) => done(...surfaceCertificateAlert(outcome)))
    onSocket?.(socket as Socket)
  }
  return (target, done, onSocket) => void open(target, done, onSocket).catch((error: Error) => done(error, null))
}

/** Passes a new connection to undici only after `guard` has accepted it. A failed check looks like a failed connect. */
export function withClusterCheck(
  guard: ConnectionGuard,
  origin: string,
  timeoutMs: number,
  ready: buildConnector.Callback,
): buildConnector.Callback {
  return (...outcome) => {
    const [error, socket] = outcome
    if (error !== null || !guard.needsCheck(origin)) return ready(...outcome)
    guard.check(origin, socket, timeoutMs).then(
      () => ready(null, socket),
      (checkError: Error) => ready(checkError, null),
    )
  }
}

/**
 * Destroys the socket with the TLS alert if the server rejects our certificate. The alert arrives after the handshake, just before the
 * connection closes, and undici would report only the close.
 */
function surfaceCertificateAlert(outcome: Parameters<buildConnector.Callback>): Parameters<buildConnector.Callback> {
  const [, socket] = outcome
  socket?.once('error', (error) => {
    if (certificateAlertOf(error) !== undefined) socket.destroy(error)
  })
  return outcome
}
