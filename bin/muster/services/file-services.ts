/**
 * Registers the services from a services file with an agent, next to the agent's other services, and reloads the file.
 * `src/agents/register/services-file.ts` parses it.
 */
import type { AgentLog } from '../../../src/agents/log.ts'
import type { Agent } from '../../../src/agents/register/agent.ts'
import { keyOfInstance, type Service } from '../../../src/agents/register/service.ts'

export class FileServices {
  readonly #agent: Agent
  readonly #log: AgentLog
  #keys: readonly string[] = []
  #isClosed = false

  constructor(agent: Agent, log: AgentLog) {
    this.#agent = agent
    this.#log = log
  }

  /** Replaces the file's previous services. Unchanged services are left alone. */
  replace(services: readonly Service[]): void {
    this.#agent.replace(services, this.#keys)
    this.#keys = services.map(({ instance }) => keyOfInstance(instance))
  }

  /** Rereads the file. If it is invalid, this logs a warning and changes nothing. Never rejects. */
  async reload(read: () => Promise<readonly Service[]>): Promise<void> {
    try {
      const services = await read()
      if (this.#isClosed) return
      this.replace(services)
      this.#log.info({ services: services.length }, 'read the services again')
    } catch (error) {
      this.#log.warn({ err: error }, 'cannot read the services again: the earlier ones stay registered')
    }
  }

  /** Makes later reloads have no effect. */
  end(): void {
    this.#isClosed = true
  }
}
