/**
 * New connections for undici.
 *
 * Owns: TCP and TLS, or the client's own way to a server. Leaves to others: when one is made, and for how long it stays (wire, lean-pool).
 */

import type { Socket } from 'node:net'
import { buildConnector } from 'undici'
import { dnsCache } from '../../platform/dns-cache.ts'
import { verifyingOptions } from '../../platform/tls-trust.ts'
import type { ConnectionGuard } from '../failover/own-cluster.ts'
import { CONNECT_MS_MAX, type Settings } from '../options.ts'
import type { ClientTls } from './credentials.ts'
import { refusalOf } from './tls-failures.ts'

/** The kernel looks after a silent connection from then on. Milliseconds. */
const KEEP_ALIVE_MS = 10_000

/** @param onSocket gets a socket of TCP while it is still connecting. */
export type Connector = (
  target: buildConnector.Options,
  done: buildConnector.Callback,
  onSocket?: (socket: Socket) => void,
) => void

/** @param timeout for TCP and TLS together, and again for the guard, in milliseconds; 0: the caller has its own. */
export function connectorOf({ credentials, connect, guard }: Settings, timeout: number): Connector {
  const options = { timeout, allowH2: false, keepAliveInitialDelay: KEEP_ALIVE_MS, lookup: dnsCache.lookup }
  const plain = buildConnector(options)
  let secure: { readonly tls: ClientTls; readonly connector: buildConnector.connector } | undefined
  // A new connector has no TLS sessions, which would go on under the old certificate.
  const secureConnector = (): buildConnector.connector => {
    const tls = credentials.tls()
    if (secure?.tls !== tls) secure = { tls, connector: buildConnector({ ...options, ...verifyingOptions(tls) }) }
    return secure.connector
  }
  const open = async (...[target, ready, onSocket]: Parameters<Connector>): Promise<void> => {
    const origin = `${target.protocol}//${target.host}`
    const done = onceChecked(guard, origin, timeout, ready)
    const made = connect(origin)
    // Of a socket undici uses what every stream has. It is not ready to be called back at once.
    if (made !== undefined) return queueMicrotask(() => done(null, made as Socket))
    await dnsCache.prepare(origin, CONNECT_MS_MAX)
    const connector = target.protocol === 'https:' ? secureConnector() : plain
    // undici returns the socket, though its types do not say so.
    const socket: unknown = connector(target, (...outcome) => done(...withItsRefusal(outcome)))
    onSocket?.(socket as Socket)
  }
  return (target, done, onSocket) => void open(target, done, onSocket).catch((error: Error) => done(error, null))
}

/** Holds a new connection back from undici until `guard` has passed it. To undici, one that fails was never made. */
export function onceChecked(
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
      (refusal: Error) => ready(refusal, null),
    )
  }
}

/**
 * Ends a connection with the server's refusal of this side's certificate. It comes after the handshake, and the end of the connection
 * right behind it, which is all that undici would tell.
 */
function withItsRefusal(outcome: Parameters<buildConnector.Callback>): Parameters<buildConnector.Callback> {
  const [, socket] = outcome
  socket?.once('error', (error) => {
    if (refusalOf(error) !== undefined) socket.destroy(error)
  })
  return outcome
}
