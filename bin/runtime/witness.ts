/**
 * A shell that runs beside the relay's child, in the same process group.
 *
 * Owns: telling whether a signal went to the relay alone. Ctrl-C and `systemctl stop` signal every process, and then this shell gets the
 * signal too. It also kills the child when the relay is killed: an orphaned member would keep its ports and its data locked.
 */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { setTimeout as wait } from 'node:timers/promises'

/** systemd signals the main process first, and then the others one by one. */
const SPREAD_MS = 100
/** A signal that the shell got so long before the relay is another one. */
const RELATED_MS = 1_000
/** Beyond this the oldest are forgotten, and so may reach the child twice. */
const SEEN_MAX = 64

export interface Witness {
  /** Call it once for each signal that this process gets. */
  alsoGot(signal: NodeJS.Signals): Promise<boolean>
  dismiss(): void
}

export function startWitness(childPid: number, signals: readonly NodeJS.Signals[]): Witness {
  // It answers a line with an empty one, after the names of all signals so far. `read` fails on a signal too, not only at the pipe's end.
  const script = [
    ...signals.map((signal) => `trap 'caught=1; echo ${signal}' ${signal.slice('SIG'.length)}`),
    `trap '' PIPE`,
    'while caught=; { read -r line && echo; } || [ "$caught" ]; do :; done',
    `kill -KILL ${childPid}`,
  ]
  const shell = spawn('/bin/sh', ['-c', script.join('\n')], { stdio: ['pipe', 'pipe', 'ignore'] })
  // Without the shell every signal is forwarded.
  const gone = new Promise((done) => shell.on('error', done).on('close', done))
  shell.stdin.on('error', () => {})
  const seen: { readonly name: string; readonly atMs: number }[] = []
  const questions: (() => void)[] = []
  createInterface(shell.stdout).on('line', (name) => {
    if (name === '') questions.shift()?.()
    else if (seen.push({ name, atMs: performance.now() }) > SEEN_MAX) seen.shift()
  })
  return {
    async alsoGot(signal) {
      const sinceMs = performance.now() - RELATED_MS
      await wait(SPREAD_MS)
      if (shell.stdin.writable) {
        shell.stdin.write('\n')
        await Promise.race([gone, new Promise<void>((answered) => questions.push(answered))])
      }
      const at = seen.findIndex(({ name, atMs }) => name === signal && atMs >= sinceMs)
      if (at >= 0) seen.splice(at, 1)
      return at >= 0
    },
    dismiss: () => void shell.kill('SIGKILL'),
  }
}
