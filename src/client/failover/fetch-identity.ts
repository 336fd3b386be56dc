/** The request by which a server shows its cluster, on a connection that nothing else has used yet. */
import type { IncomingMessage } from 'node:http'
import process from 'node:process'
import type { Duplex } from 'node:stream'
import { type ClusterIdentity, parseIdentityHeaders } from '../../platform/cluster-identity.ts'
import { IdentityRefused } from '../transport/failures.ts'

/** Answered without a login by muster and by etcd. */
export const MEMBERS = '/v2/members'
/** Marks the request of `fetchIdentity`. A proxy answers that itself, or two proxies that lead to each other would ask for ever. */
export const IDENTIFY_HEADER = 'muster-identify'

/** Kept of a response that shows no identity, for the error's message. */
const REFUSAL_CHARACTERS_MAX = 4096

/**
 * Asks the server at the other end of a new connection for its identity, without a login. The connection stays open for its real user.
 * @throws IdentityRefused; what the connection throws.
 */
export async function fetchIdentity(origin: string, socket: Duplex): Promise<ClusterIdentity> {
  const headers = { host: new URL(origin).host, connection: 'keep-alive', [IDENTIFY_HEADER]: 'true' }
  // Not by `import`: see `short-wire.ts`.
  const request = process
    .getBuiltinModule('node:http')
    .request({ createConnection: () => socket, path: MEMBERS, headers })
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject).end()
  })
  const released = new Promise((resolve) => request.on('close', resolve))
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) text = (text + chunk).slice(0, REFUSAL_CHARACTERS_MAX)
  const { statusCode: status = 0 } = response
  // etcd 0.4 has no such path.
  if (status !== 200 && status !== 404) throw new IdentityRefused(status, text)
  await released
  if (!socket.writable) throw new Error(`it closed the connection after GET ${MEMBERS}: it must support keep-alive`)
  return parseIdentityHeaders(response.headers)
}
