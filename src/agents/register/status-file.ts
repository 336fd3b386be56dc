/**
 * Writes the agent's status to a file, for programs that cannot query the agent.
 *
 * The file is replaced atomically on each change. It shows the local state, so a store outage never empties it. `agreedSecondsAgo`, the
 * time since the store last matched, is left out, or the file would change every second.
 */
import { replaceFile } from '../../platform/replace-file.ts'
import type { AgentLog } from '../log.ts'
import type { Agent } from './agent.ts'

const POLL_INTERVAL_MS = 500

export class StatusFile {
  readonly #path: string
  readonly #agent: Agent
  readonly #log: AgentLog
  readonly #timer: NodeJS.Timeout
  #written = ''
  #writing: Promise<void> | undefined

  constructor(path: string, agent: Agent, log: AgentLog) {
    this.#path = path
    this.#agent = agent
    this.#log = log
    this.#timer = setInterval(() => this.#writeIfChanged(), POLL_INTERVAL_MS)
    this.#writeIfChanged()
  }

  /** Stops updating the file, and leaves it in place. */
  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.#writing
  }

  #writeIfChanged(): void {
    const instances = this.#agent.status.map(({ agreedSecondsAgo: _, ...rest }) => rest)
    const text = `${JSON.stringify({ instances }, undefined, 2)}\n`
    if (text === this.#written || this.#writing !== undefined) return
    this.#writing = this.#write(text)
  }

  async #write(text: string): Promise<void> {
    try {
      await replaceFile(this.#path, text, { mode: 0o666 })
    } catch (error) {
      this.#log.warn({ err: error, path: this.#path }, 'cannot write the status file')
    }
    // Set even after a failure, so that the write is retried only at the next change.
    this.#written = text
    this.#writing = undefined
  }
}
