/** Fetches a server's cluster identity over a new connection, before any other request uses it. */
import type { IncomingMessage } from 'node:http'
import process from 'node:process'
import type { Duplex } from 'node:stream'
import { type ClusterIdentity, parseIdentityHeaders } from '../../platform/cluster-identity.ts'
import { IdentityRefusedError } from '../transport/failures.ts'

/** muster and etcd serve this path without a login. */
export const MEMBERS_PATH = '/v2/members'
/** Marks the request of `fetchIdentity`. A proxy responds to it itself, or two proxies that point at each other would loop forever. */
export const IDENTIFY_HEADER = 'muster-identify'

/** How much of a failed response is kept for the error message. */
const ERROR_BODY_CHARS_MAX = 4096

/**
 * Requests the cluster identity over the socket, without a login. The socket stays open for the real request.
 * @throws IdentityRefusedError, or a connection error.
 */
export async function fetchIdentity(origin: string, socket: Duplex): Promise<ClusterIdentity> {
  const headers = { host: new URL(origin).host, connection: 'keep-alive', [IDENTIFY_HEADER]: 'true' }
  // Not loaded with `import`, which is slower. See `node-http-transport.ts`.
  const request = process
    .getBuiltinModule('node:http')
    .request({ createConnection: () => socket, path: MEMBERS_PATH, headers })
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject).end()
  })
  const released = new Promise((resolve) => request.on('close', resolve))
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) text = (text + chunk).slice(0, ERROR_BODY_CHARS_MAX)
  const { statusCode: status = 0 } = response
  // etcd 0.4 has no such path.
  if (status !== 200 && status !== 404) throw new IdentityRefusedError(status, text)
  await released
  if (!socket.writable)
    throw new Error(`it closed the connection after GET ${MEMBERS_PATH}: it must support keep-alive`)
  return parseIdentityHeaders(response.headers)
}
