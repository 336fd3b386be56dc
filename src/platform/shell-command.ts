/**
 * Runs a shell command that an agent repeats, such as a health check or a reload.
 *
 * The command gets its own process group, which is killed as a whole, and the tail of its output is captured. The caller provides the
 * timeout.
 */
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import process from 'node:process'
import type { Readable } from 'node:stream'
import { inheritedEnv } from './inherited-env.ts'
import { reasonNotToStart, trackIfStuck } from './stuck-commands.ts'

/** How long to wait for output after the command exits, since a daemon may hold the pipes open forever. */
const OUTPUT_WAIT_MS_MAX = 100
/** A command that still runs this long after SIGKILL is stuck. */
const KILL_MS_MAX = 2_000
const NO_SHELL =
  'there is no /bin/sh to run the command. Add a shell to the image, or use a reload signal or a check that needs no command'

export interface ShellOptions {
  /** Kills the command and its children. */
  readonly signal: AbortSignal
  /** The name under which stuck runs are counted. */
  readonly name: string
  /** Added to the command's environment. A value that is passed this way cannot be executed as code. */
  readonly variables?: Readonly<Record<string, string>>
  /** If the output is longer, only its end is kept. */
  readonly outputCharsMax: number
  /** Whether background processes that the command starts may keep writing to its outputs. */
  readonly mayStartDaemons: boolean
}

/**
 * The result of a run. `refused`: too many earlier runs are stuck. `not started`: spawning failed. `stuck`: the command did not end after
 * SIGKILL.
 */
export type ShellOutcome =
  | { readonly kind: 'refused' | 'not started'; readonly why: string }
  | { readonly kind: 'exited'; readonly code: number | null; readonly exitSignal: NodeJS.Signals | null }
  | { readonly kind: 'stuck' }

/** The command line for a script that starts a program. It prefers bash, because Debian's sh drops variables with a dot or a dash. */
export function launcherShell(script: string): readonly [string, ...string[]] {
  return existsSync('/bin/bash') ? ['/bin/bash', '-pc', script, 'muster'] : ['/bin/sh', '-c', script, 'muster']
}

/** Runs `sh -c`. Never rejects. */
export function runShell(command: string, options: ShellOptions): Promise<{ outcome: ShellOutcome; output: string }> {
  const { signal, name, outputCharsMax, mayStartDaemons } = options
  const why = reasonNotToStart(name)
  if (why !== undefined) return Promise.resolve({ outcome: { kind: 'refused', why }, output: '' })
  return new Promise((done) => {
    const env = { ...inheritedEnv(), ...options.variables }
    const child = spawn('/bin/sh', ['-c', command], { env, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
    const { pid } = child
    // If file descriptors are exhausted, there are no streams and an `error` event follows.
    const pipes = [child.stdout, child.stderr].filter(Boolean)
    let output = ''
    for (const pipe of pipes) {
      pipe.setEncoding('utf8').on('data', (text: string) => {
        output = (output + text).slice(-outputCharsMax)
      })
    }
    child.once('error', ({ code, message }: NodeJS.ErrnoException) =>
      finish({ kind: 'not started', why: code === 'ENOENT' ? NO_SHELL : message }),
    )
    child.once('exit', (code, exitSignal) => {
      const outcome: ShellOutcome = { kind: 'exited', code, exitSignal }
      if (!mayStartDaemons) return finish(outcome)
      const outputTimer = setTimeout(finish, OUTPUT_WAIT_MS_MAX, outcome)
      child.once('close', () => {
        clearTimeout(outputTimer)
        finish(outcome)
      })
    })
    if (signal.aborted) kill()
    else signal.addEventListener('abort', kill, { once: true })

    function kill(): void {
      if (pid === undefined) return
      try {
        process.kill(-pid, 'SIGKILL')
      } catch {
        // The process has exited, or now belongs to another user, as with sudo.
      }
      // The shell's exit does not cancel this, since its children may live on.
      setTimeout(() => {
        trackIfStuck(name, pid, child)
        finish({ kind: 'stuck' })
      }, KILL_MS_MAX).unref()
    }

    /** May be called more than once. The first call gives the result. */
    function finish(outcome: ShellOutcome): void {
      signal.removeEventListener('abort', kill)
      child.unref()
      for (const pipe of pipes) {
        if (mayStartDaemons && pid !== undefined && pipe.readable) drainWithCat(pipe)
        pipe.destroy()
      }
      done({ outcome, output: output.trim() })
    }
  })
}

/**
 * A daemon that the command started still has this pipe, and would die of SIGPIPE on its next write. So the read end is handed to a `cat`,
 * which outlives this process and exits with the daemon.
 */
function drainWithCat(pipe: Readable): void {
  spawn('cat', { stdio: [pipe, 'ignore', 'ignore'], detached: true, cwd: '/' })
    .on('error', () => {})
    .unref()
}
