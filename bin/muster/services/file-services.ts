/**
 * The services of a file, as an agent announces them, beside whatever else it does.
 *
 * Owns: what of the agent's is the file's, reading it again. Leaves to others: what stands in it (`src/agents/register/services-file.ts`).
 */
import type { AgentLog } from '../../../src/agents/log.ts'
import type { Agent } from '../../../src/agents/register/agent.ts'
import { keyOfInstance, type Service } from '../../../src/agents/register/service.ts'

export class FileServices {
  readonly #agent: Agent
  readonly #log: AgentLog
  #keys: readonly string[] = []
  #isOver = false

  constructor(agent: Agent, log: AgentLog) {
    this.#agent = agent
    this.#log = log
  }

  /** Announces these in the place of those before; what did not change is not touched. */
  replace(services: readonly Service[]): void {
    this.#agent.replace(services, this.#keys)
    this.#keys = services.map(({ instance }) => keyOfInstance(instance))
  }

  /** Reads again; a file that is broken changes nothing, with a line in the log. Never rejects. */
  async reload(read: () => Promise<readonly Service[]>): Promise<void> {
    try {
      const services = await read()
      if (this.#isOver) return
      this.replace(services)
      this.#log.info({ services: services.length }, 'read the services again')
    } catch (error) {
      this.#log.warn({ err: error }, 'cannot read the services again: the earlier ones stay announced')
    }
  }

  /** Takes up nothing any more. */
  end(): void {
    this.#isOver = true
  }
}
