/**
 * Reaches the store with the callers' logins, so that the members decide what each may register. Every login that has an instance gets its
 * own client and its own agent of `register/`.
 */

import { TOKEN_PATTERN } from '../../api.ts'
import { metaDirectory } from '../../catalog/layouts/services.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import { resolveRegistrationOptions } from '../../catalog/settings.ts'
import { MusterClient } from '../../client/client.ts'
import { ApiError, ClientError } from '../../client/errors.ts'
import type { Connect } from '../../client/options.ts'
import type { AgentLog } from '../log.ts'
import { Agent } from '../register/agent.ts'
import { createKeyStore, requestTimeoutMs } from '../register/client-store.ts'
import type { KeyStore } from '../register/ports.ts'

/** The defaults of `muster register`. */
export const SETTINGS = resolveRegistrationOptions({})

/** How long a deregistration is retried during an outage. After that, the TTL removes the keys. */
const DEREGISTER_MS_MAX = 10 * 60_000
/** No key has this value, so deleting a key on this condition only asks for the permission. */
const IMPOSSIBLE_VALUE = 'muster checks a permission'

/** `unknown`: the cluster does not answer. */
export type Permission = 'granted' | 'denied' | 'unknown'

interface Session {
  readonly client: MusterClient
  readonly store: KeyStore
  readonly agent: Agent
}

/** A `login` is a token or `USER:PASSWORD`. If it is empty, the proxy adds its own. */
export class Logins {
  readonly #connect: Connect
  readonly #log: AgentLog
  readonly #permissionMsMax: number
  /** At most one for each instance. */
  readonly #sessions = new Map<string, Session>()

  /** @param connect Opens a connection to the proxy, which finds the members and speaks TLS. */
  constructor(connect: Connect, log: AgentLog, permissionMsMax: number) {
    this.#connect = connect
    this.#log = log
    this.#permissionMsMax = permissionMsMax
  }

  find(login: string): Agent | undefined {
    return this.#sessions.get(login)?.agent
  }

  agentFor(login: string): Agent {
    return this.#sessionFor(login).agent
  }

  storeFor(login: string): KeyStore {
    return this.#sessionFor(login).store
  }

  /** Removes an instance from the store, and closes the login's client if that was its last. @param key see `keyOfInstance` */
  async remove(login: string, key: string): Promise<void> {
    const session = this.#sessionFor(login)
    session.agent.remove(key)
    session.agent.setDrained(key, false)
    await session.agent.untilSettled(key)
    if (!session.agent.isEmpty || this.#sessions.get(login) !== session) return
    this.#sessions.delete(login)
    await closeSession(session)
  }

  /** Asks the cluster whether a login may read or write the record of an instance. It changes nothing. */
  async permission(login: string, access: 'read' | 'write', { name, id }: ServiceInstance): Promise<Permission> {
    await using client = this.#openClient(login)
    const store = createKeyStore(client, this.#permissionMsMax)
    const signal = AbortSignal.timeout(this.#permissionMsMax)
    const path = `${metaDirectory(SETTINGS.prefix, name)}/${id}`
    try {
      await (access === 'read' ? store.read(path, signal) : store.removeIfValue(path, IMPOSSIBLE_VALUE, signal))
      return 'granted'
    } catch (error) {
      if (error instanceof ApiError && error.status === 401) return 'denied'
      if (error instanceof ClientError || signal.aborted) return 'unknown'
      throw error
    }
  }

  /** Leaves all keys in the store, for the next start of the proxy. */
  async close(): Promise<void> {
    const sessions = [...this.#sessions.values()]
    this.#sessions.clear()
    await Promise.all(sessions.map(closeSession))
  }

  #sessionFor(login: string): Session {
    const session = this.#sessions.get(login) ?? this.#openSession(login)
    this.#sessions.set(login, session)
    return session
  }

  #openSession(login: string): Session {
    const client = this.#openClient(login)
    const store = createKeyStore(client, requestTimeoutMs(SETTINGS.refreshMs))
    const followDirectories = client.followTogether.bind(client)
    const options = { store, settings: SETTINGS, log: this.#log, followDirectories, shutdownMs: DEREGISTER_MS_MAX }
    return { client, store, agent: new Agent(options) }
  }

  #openClient(login: string): MusterClient {
    const auth = TOKEN_PATTERN.test(login) ? { token: login } : login
    return new MusterClient({ endpoints: ['http://localhost'], connect: this.#connect, ...(auth && { auth }) })
  }
}

/** Closing the client ends the deregistrations that are still being retried. */
async function closeSession({ agent, client }: Session): Promise<void> {
  await Promise.all([agent.close(false), client.close()])
}
