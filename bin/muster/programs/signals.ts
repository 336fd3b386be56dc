/** What every command that runs a program does with the signals that it receives. docs/signals.md has the rules. */
import process from 'node:process'
import type { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { IS_ON_TERMINAL, IS_UNDER_NOHUP } from '../../../src/platform/terminal.ts'

export const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT']
export const FORWARDED_SIGNALS: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGQUIT', 'SIGWINCH']
const STATUS_INTERRUPTED = 130

export interface SignalRules {
  /** Stop the program with the signal that was received, for a command without `--kill-signal`. */
  readonly passesStopSignal?: boolean
  /** Runs `send` while the program is out of service discovery, for a signal that may end it. */
  readonly whileUnlisted?: ((send: () => void) => void) | undefined
}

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

  /**
   * Hands all signals to a supervisor. One that the program has received by itself is not sent again.
   *
   * @returns a signal that aborts with the name of the first SIGTERM or SIGINT.
   */
  supervise(supervisor: Supervisor, { passesStopSignal, whileUnlisted = (send) => send() }: SignalRules): AbortSignal {
    const received = new AbortController()
    // Count the signals here, so that the first one is not mistaken for a repeat if the program has just exited by itself.
    let count = 0
    this.on(STOP_SIGNALS, async (signal) => {
      received.abort(signal)
      const isAlreadySignalled = await supervisor.alsoReceived(signal)
      // Ctrl-C belongs to the program, which may be a console. If the program exits, so do we.
      if (isAlreadySignalled && signal === 'SIGINT' && IS_ON_TERMINAL && count === 0) whileUnlisted(() => {})
      else if (++count === 1) void supervisor.stop({ isAlreadySignalled, ...(passesStopSignal && { signal }) })
      else if (!supervisor.hasProgram) process.exit(STATUS_INTERRUPTED)
      // Wrappers and process groups can deliver SIGTERM twice, but only a person repeats SIGINT.
      else if (signal === 'SIGINT') supervisor.forceStop('SIGKILL')
    })
    this.on(supervisor.hasProgram ? FORWARDED_SIGNALS : [], async (signal) => {
      const isDelivered = await supervisor.alsoReceived(signal)
      const send = (): void =>
        void (isDelivered || supervisor.forwardSignal(signal, signal === 'SIGHUP' && IS_UNDER_NOHUP))
      if (signal === 'SIGQUIT') whileUnlisted(send)
      else send()
    })
    return received.signal
  }

  [Symbol.dispose](): void {
    for (const [signal, handler] of this.#handlers) process.off(signal, handler)
  }
}
