/** What the signals of this process mean for the program that it supervises. */
import process from 'node:process'
import type { AgentLog } from '../../../src/agents/log.ts'
import type { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { unitHasSignalledAll, unitWillSignalAll } from '../../../src/platform/supervisor/systemd-unit.ts'

export const ENDING: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT']
export const PASSED_ON: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGQUIT', 'SIGWINCH']

/** One handler for each signal. The last one counts. */
export class Signals implements Disposable {
  readonly #handlers = new Map<NodeJS.Signals, (signal: NodeJS.Signals) => void>()

  on(signals: readonly NodeJS.Signals[], handler: (signal: NodeJS.Signals) => void): void {
    for (const signal of signals) {
      const before = this.#handlers.get(signal)
      this.#handlers.set(signal, handler)
      process.on(signal, handler)
      if (before !== undefined) process.off(signal, before)
    }
  }

  /** TERM and INT stop the program. @param again Gets those that come after that. */
  stop(supervisor: Supervisor, again: (signal: NodeJS.Signals) => void): void {
    // A program that has just exited by itself does not make the first signal a second one.
    let count = 0
    this.on(ENDING, (signal) => {
      if (++count > 1) again(signal)
      else void supervisor.stop({ isDelivered: signal === supervisor.settings.stopSignal && unitHasSignalledAll() })
    })
  }

  [Symbol.dispose](): void {
    for (const [signal, handler] of this.#handlers) process.off(signal, handler)
  }
}

export function warnOfKillMode(log: AgentLog): void {
  if (unitWillSignalAll())
    log.warn({}, 'systemd will stop the program while it is still listed: set KillMode=mixed in the unit')
}
