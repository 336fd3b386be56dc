/**
 * Allocates loopback ports for servers that restart on the same port, or that are dialled after they have stopped.
 *
 * Finds a free port and keeps other tests from using it. The ports are below the ephemeral range. In that range, an outgoing connection
 * could take the port of a stopped member, or a redial could connect to itself.
 *
 * A port appears free before its member starts and while the member is down, and test files run in several processes. Each port therefore
 * has a paired lock port, and the process that listens on the lock port owns it. The operating system releases that claim when the process
 * exits.
 */
import { randomInt } from 'node:crypto'
import { createServer, type Server } from 'node:net'

/** Above 10080, the last port that `fetch` refuses to ask, as browsers do. */
const PORT_MIN = 10_081
/** As many twins follow them. */
const PORTS = 11_000
const TRIES_MAX = 100

/** A port of 127.0.0.1 on which nobody listens. No other call gets it while this process lives, in any process. */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const port = PORT_MIN + randomInt(PORTS)
    // The claim comes first, because even a look at a port takes it from its owner for a moment.
    if ((await claim(port)) && (await isFree(port))) return port
  }
  throw new Error(`found no free port in ${TRIES_MAX} tries`)
}

/** Makes `port` this process's own. False if it has an owner already. */
export async function claim(port: number): Promise<boolean> {
  return (await listenAt(port + PORTS))?.unref() !== undefined
}

/** Whether one could listen at this port of 127.0.0.1 now. */
export async function isFree(port: number): Promise<boolean> {
  const server = await listenAt(port)
  return server !== undefined && new Promise((done) => server.close(() => done(true)))
}

function listenAt(port: number): Promise<Server | undefined> {
  const server = createServer()
  return new Promise((done) => {
    server.once('error', () => done(undefined))
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => done(server))
  })
}
