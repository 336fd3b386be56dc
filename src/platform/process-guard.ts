/**
 * A small shell that runs next to a child process, and does two things that Node.js cannot.
 *
 * It kills the child and its descendants if this process is killed. It also shows whether a signal went to this process alone: Ctrl-C and
 * `systemctl stop` signal the child too, and then the shell as well. This file must run on Node.js 18, for `bin/runtime/relay.ts`.
 */
import { spawn } from 'node:child_process'
import process from 'node:process'
import { createInterface } from 'node:readline'
import { setTimeout as wait } from 'node:timers/promises'

/** How long to wait for the shell's signal. systemd signals the main process first, and then the others one by one. */
const DELIVERY_DELAY_MS = 100
/** Equal signals within this time count as one. Under npm, Ctrl-C arrives from the terminal and again from npm. */
const SAME_SIGNAL_MS = 1_000

// The first line of input is the child's pid. For each further line the shell prints an empty one, after the names of all signals so far.
// `read` also fails on a signal, not only at the end of the pipe. Then the shell kills the child's process group, if any, and its descendants.
const SCRIPT = `
read -r pid || exit
for name in HUP INT QUIT TERM USR1 USR2 WINCH; do trap "caught=1; echo SIG$name" $name; done
trap '' PIPE
while caught=; { read -r line && echo; } || [ "$caught" ]; do :; done
family() { echo $1; for child in $(cat /proc/$1/task/*/children || pgrep -P $1); do family $child; done; }
kill -KILL -$pid $(family $pid)`

export interface ProcessGuard {
  /** Call this right after the child's start. The guard starts first, so that the child is hardly ever without one. */
  watch(pid: number): void
  /** Whether a signal that this process has just received went to the child too. False if there is no shell. */
  alsoReceived(signal: NodeJS.Signals): Promise<boolean>
  stop(): void
}

/** @param isDetached Whether the child will leave our process group. The shell then does too, so that it gets the same signals. */
export function startGuard(isDetached: boolean): ProcessGuard {
  const options = { env: { PATH: process.env['PATH'] }, cwd: '/', detached: isDetached }
  const shell = spawn('/bin/sh', ['-c', SCRIPT], { ...options, stdio: ['pipe', 'pipe', 'ignore'] })
  const shellClosed = new Promise((done) => shell.on('error', done).on('close', done))
  if (shell.pid === undefined) return { watch() {}, alsoReceived: async () => false, stop() {} }
  shell.stdin.on('error', () => {})
  const seenAtMs = new Map<string, number>()
  const pendingPings: (() => void)[] = []
  createInterface(shell.stdout).on('line', (name) => {
    if (name === '') pendingPings.shift()?.()
    else seenAtMs.set(name, performance.now())
  })
  return {
    watch: (pid) => void shell.stdin.write(`${pid}\n`),
    async alsoReceived(signal) {
      const sinceMs = performance.now() - SAME_SIGNAL_MS
      await wait(DELIVERY_DELAY_MS)
      shell.stdin.write('\n')
      await Promise.race([shellClosed, new Promise<void>((resolve) => pendingPings.push(resolve))])
      return (seenAtMs.get(signal) ?? Number.NEGATIVE_INFINITY) >= sinceMs
    },
    stop: () => void shell.kill('SIGKILL'),
  }
}
