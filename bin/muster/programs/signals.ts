/** Signal handling for commands that supervise a program. */
import process from 'node:process'
import type { AgentLog } from '../../../src/agents/log.ts'
import type { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { unitHasSignalledAll, unitWillSignalAll } from '../../../src/platform/supervisor/systemd-unit.ts'

export const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT']
export const FORWARDED_SIGNALS: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGQUIT', 'SIGWINCH']

/** Keeps one handler for each signal. A new handler replaces the previous one. */
export class SignalHandlers implements Disposable {
  readonly #handlers = new Map<NodeJS.Signals, (signal: NodeJS.Signals) => void>()

  on(signals: readonly NodeJS.Signals[], handler: (signal: NodeJS.Signals) => void): void {
    for (const signal of signals) {
      const previous = this.#handlers.get(signal)
      this.#handlers.set(signal, handler)
      process.on(signal, handler)
      if (previous !== undefined) process.off(signal, previous)
    }
  }

  /** Makes SIGTERM and SIGINT stop the program. @param onRepeat Called for each further one of these signals. */
  onStopSignal(supervisor: Supervisor, onRepeat: (signal: NodeJS.Signals) => void): void {
    // Count the signals here, so that the first one is not mistaken for a repeat if the program has just exited by itself.
    let count = 0
    this.on(STOP_SIGNALS, (signal) => {
      if (++count > 1) onRepeat(signal)
      else
        void supervisor.stop({ isAlreadySignalled: signal === supervisor.settings.stopSignal && unitHasSignalledAll() })
    })
  }

  [Symbol.dispose](): void {
    for (const [signal, handler] of this.#handlers) process.off(signal, handler)
  }
}

export function warnAboutSystemdKillMode(log: AgentLog): void {
  if (unitWillSignalAll())
    log.warn({}, 'systemd will stop the program while it is still listed: set KillMode=mixed in the unit')
}
