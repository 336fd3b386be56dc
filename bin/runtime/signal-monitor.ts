/**
 * A shell that runs next to the child of `relay.ts`, in the same process group, to detect whether a signal went only to the relay process.
 *
 * Ctrl-C and `systemctl stop` signal every process, so then this shell receives the signal too. It also kills the child if the relay is
 * killed, because an orphaned member would keep its ports open and its data locked.
 */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { setTimeout as wait } from 'node:timers/promises'

/** How long to wait for the shell's signal. systemd signals the main process first, and then the others one by one. */
const DELIVERY_DELAY_MS = 100
/** A signal that the shell received more than this long before the relay counts as a different signal. */
const SAME_SIGNAL_MS = 1_000
/** Beyond this many, the oldest signals are forgotten and may reach the child twice. */
const SEEN_MAX = 64

export interface SignalMonitor {
  /** Whether the shell received the signal too. Call it once for each signal that this process receives. */
  alsoReceived(signal: NodeJS.Signals): Promise<boolean>
  stop(): void
}

export function startSignalMonitor(childPid: number, signals: readonly NodeJS.Signals[]): SignalMonitor {
  // For each line of input the shell prints an empty line, after the names of all signals so far. `read` also fails on a signal, not only
  // at the end of the pipe.
  const script = [
    ...signals.map((signal) => `trap 'caught=1; echo ${signal}' ${signal.slice('SIG'.length)}`),
    `trap '' PIPE`,
    'while caught=; { read -r line && echo; } || [ "$caught" ]; do :; done',
    `kill -KILL ${childPid}`,
  ]
  const shell = spawn('/bin/sh', ['-c', script.join('\n')], { stdio: ['pipe', 'pipe', 'ignore'] })
  // If the shell is gone, every signal is forwarded.
  const shellClosed = new Promise((done) => shell.on('error', done).on('close', done))
  shell.stdin.on('error', () => {})
  const seen: { readonly name: string; readonly atMs: number }[] = []
  const pendingPings: (() => void)[] = []
  createInterface(shell.stdout).on('line', (name) => {
    if (name === '') pendingPings.shift()?.()
    else if (seen.push({ name, atMs: performance.now() }) > SEEN_MAX) seen.shift()
  })
  return {
    async alsoReceived(signal) {
      const sinceMs = performance.now() - SAME_SIGNAL_MS
      await wait(DELIVERY_DELAY_MS)
      if (shell.stdin.writable) {
        shell.stdin.write('\n')
        await Promise.race([shellClosed, new Promise<void>((resolve) => pendingPings.push(resolve))])
      }
      const at = seen.findIndex(({ name, atMs }) => name === signal && atMs >= sinceMs)
      if (at >= 0) seen.splice(at, 1)
      return at >= 0
    },
    stop: () => void shell.kill('SIGKILL'),
  }
}
