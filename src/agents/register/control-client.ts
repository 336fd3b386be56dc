/**
 * The client for the control sockets of the agents on this machine.
 *
 * It lists the sockets, removes those of dead agents, and finds the agent that has a given instance.
 */
import { readdir, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { Client } from 'undici'
import { RegisterError } from '../../catalog/errors.ts'
import { type AgentReport, DRAIN_WAIT_MS, requirePrivateFolder, SOCKET_NAME } from './control.ts'

/** Longer than the longest time that an agent takes to respond. */
const RESPONSE_TIMEOUT_MS = DRAIN_WAIT_MS + 2_000
/** The most agents that are queried on one machine. */
const AGENTS_MAX = 1_000

/** The response of an agent. */
export interface AgentResponse {
  readonly status: number
  readonly body: { readonly message?: string; readonly [field: string]: unknown }
}

/**
 * Fetches the status reports of all agents of this user.
 * @param onUnresponsive Called with the socket path of each agent that is alive but does not respond.
 * @throws RegisterError `MUSTER_REGISTER_NO_AGENT` if another user could pose as an agent in the folder.
 */
export async function fetchAgentReports(
  folder: string,
  onUnresponsive: (path: string) => void = () => {},
): Promise<readonly { readonly path: string; readonly report: AgentReport }[]> {
  const names = await readdir(folder).catch(() => [] as string[])
  const paths = names.filter((name) => SOCKET_NAME.test(name)).slice(0, AGENTS_MAX)
  if (paths.length > 0) await requirePrivateFolder(folder)
  const reports = await Promise.all(
    paths.map(async (name) => {
      const path = join(folder, name)
      const response = await sendRequest(path, 'GET', '/status').catch((error: NodeJS.ErrnoException) => error)
      if (!(response instanceof Error) && response.status === 200)
        return [{ path, report: response.body as unknown as AgentReport }]
      // The socket has no listener: the agent was killed, or has just exited.
      if (response instanceof Error && (response.code === 'ECONNREFUSED' || response.code === 'ENOENT'))
        await unlink(path).catch(() => {})
      else onUnresponsive(path)
      return []
    }),
  )
  return reports.flat()
}

/**
 * Drains or undrains an instance through the agent that has it.
 * @param id May be undefined if the service has only one instance.
 * @throws RegisterError `MUSTER_REGISTER_NO_AGENT` unless exactly one instance matches.
 */
export async function drainViaAgent(
  folder: string,
  name: string,
  id: string | undefined,
  shouldDrain: boolean,
): Promise<AgentResponse> {
  const found = (await fetchAgentReports(folder)).flatMap(({ path, report }) =>
    report.instances
      .filter(
        (each) => each.name === name && (id === undefined || each.id === id || `${each.host}:${each.port}` === id),
      )
      .map((each) => ({ path, id: each.id })),
  )
  const [only] = found
  if (only === undefined || found.length > 1) {
    const what = id === undefined ? `"${name}"` : `"${id}" of "${name}"`
    const ids = found.map((each) => each.id).join(', ')
    const why =
      only === undefined
        ? `no agent in "${folder}" has ${what}`
        : `there are several instances of ${what}: add the id, one of ${ids}`
    throw new RegisterError('MUSTER_REGISTER_NO_AGENT', why)
  }
  const query = new URLSearchParams({ name, id: only.id })
  return sendRequest(only.path, 'POST', `/${shouldDrain ? 'drain' : 'undrain'}?${query}`)
}

/**
 * Makes all agents compare their keys with the store. Returns the number of agents.
 * @param onUnresponsive See `fetchAgentReports`.
 */
export async function resyncAll(folder: string, onUnresponsive?: (path: string) => void): Promise<number> {
  const agents = await fetchAgentReports(folder, onUnresponsive)
  await Promise.all(agents.map(({ path }) => sendRequest(path, 'POST', '/resync')))
  return agents.length
}

async function sendRequest(socketPath: string, method: 'GET' | 'POST', path: string): Promise<AgentResponse> {
  const client = new Client('http://agent', {
    socketPath,
    headersTimeout: RESPONSE_TIMEOUT_MS,
    bodyTimeout: RESPONSE_TIMEOUT_MS,
  })
  try {
    const { statusCode, body } = await client.request({ method, path })
    return { status: statusCode, body: (await body.json()) as AgentResponse['body'] }
  } finally {
    await client.close()
  }
}
