/**
 * A mock server whose responses the test controls, and clients for it.
 *
 * Starts both, and stops them when the test ends. Contains no assertions.
 */

import { randomUUID } from 'node:crypto'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { onTestFinished } from 'vitest'
import { MusterClient } from '../../src/client/client.ts'
import { ClusterClient } from '../../src/client/cluster-client.ts'
import type { ClientError } from '../../src/client/errors.ts'
import type { ClientOptions } from '../../src/client/options.ts'
import { NodeHttpTransport } from '../../src/client/transport/node-http-transport.ts'
import { eventually } from './eventually.ts'
import { startHttp } from './http-member.ts'

export interface OddServer {
  readonly url: string
  readonly port: number
  /** What it was asked: method and target. */
  readonly asked: string[]
}

/** Starts one; it ends with the test. Like etcd it has no streams of events, unless the test says so. */
export async function startOdd(answer: RequestListener, { hasStreams = false } = {}): Promise<OddServer> {
  const asked: string[] = []
  const server = createServer((request, response) => {
    if (!hasStreams && request.url?.startsWith('/muster/v1/events')) {
      response.writeHead(404).end('404 page not found\n')
      return
    }
    asked.push(`${request.method} ${request.url}`)
    answer(request, response)
  })
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  const { port } = server.address() as AddressInfo
  return { url: `http://127.0.0.1:${port}`, port, asked }
}

/** A client that asks in the order given, and rests briefly; it is closed with the test. */
export function clientOf(endpoints: readonly string[], options: Partial<ClientOptions> = {}): MusterClient {
  return closedInTheEnd(new MusterClient({ endpoints, ...PATIENCE, ...options }))
}

/** The same over the connections of commands that ask a few things and end. */
export function shortClientOf(endpoints: readonly string[], options: Partial<ClientOptions> = {}): ClusterClient {
  const all = { endpoints, ...PATIENCE, ...options }
  return closedInTheEnd(new ClusterClient(all, (settings) => new NodeHttpTransport(settings)))
}

const PATIENCE = { order: 'given', timeoutMs: 2_000, retry: { delayMsMin: 1, delayMsMax: 20 } } as const

/** For a member that always answers. On a busy machine, a burst of requests can take longer than the short timeout. */
export function patientClientOf(endpoints: readonly string[]): MusterClient {
  return clientOf(endpoints, { timeoutMs: 30_000 })
}

function closedInTheEnd<Client extends ClusterClient>(client: Client): Client {
  onTestFinished(() => client.close())
  return client
}

/** A member in this process, and a client of it; both end with the test. */
export async function startRig(...before: readonly string[]) {
  const http = await startHttp()
  onTestFinished(() => http.close())
  const url = `http://127.0.0.1:${http.port}`
  return { http, url, client: clientOf([...before, url]) }
}

/** The error of a call that has to fail. */
export async function errorOf(call: Promise<unknown>): Promise<ClientError> {
  try {
    await call
  } catch (error) {
    return error as ClientError
  }
  throw new Error('it succeeded')
}

/** The body of an event of one key. */
export function eventText(action: string, key: string, value: string, index: number): string {
  const node = { key, value, modifiedIndex: index, createdIndex: index }
  return `${JSON.stringify({ action, node })}\n`
}

/** The body of an error. */
export function errorText(errorCode: number, cause = '', index = 7): string {
  return `${JSON.stringify({ errorCode, message: 'no', cause, index })}\n`
}

/**
 * The error of a call that `server` has received. On a busy machine a short timeout may end before there is a connection, which is another
 * error. So the call is repeated, each time with a new key.
 */
export function errorOnceReceived(server, call: (key: string) => Promise<unknown>) {
  return eventually('a request that reaches the server', async () => {
    const key = `/${randomUUID()}`
    const error = await errorOf(call(key))
    return server.asked.some((line) => line.includes(key)) && error
  })
}
