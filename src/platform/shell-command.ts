/**
 * One run of a shell command that an agent repeats, such as a health check or a reload.
 *
 * Owns: its process group, which is killed as a whole, and the end of its output. Leaves to others: its timeout, and the words for its end.
 */
import { spawn } from 'node:child_process'
import process from 'node:process'
import type { Readable } from 'node:stream'
import { noteIfStuck, refusalOf } from './stuck-commands.ts'

/** How long output is waited for after the end: a daemon may hold the pipes open for ever. */
const OUTPUT_MS_MAX = 100
/** What still runs so long after SIGKILL is stuck. */
const KILL_MS_MAX = 2_000

export interface ShellOptions {
  /** Kills the command and its children. */
  readonly signal: AbortSignal
  /** Stuck runs are counted by it. */
  readonly name: string
  /** Added to its environment. A value that travels here cannot become code. */
  readonly variables?: Readonly<Record<string, string>>
  /** Of more output, the end is kept. */
  readonly outputCharsMax: number
  /** Whether what it leaves in the background may go on writing to its outputs. */
  readonly mayStartDaemons: boolean
}

export type ShellEnd =
  | { readonly kind: 'refused' | 'not started'; readonly why: string }
  | { readonly kind: 'exited'; readonly code: number | null; readonly by: NodeJS.Signals | null }
  | { readonly kind: 'stuck' }

/** Runs `sh -c`. Never rejects. */
export function runShell(command: string, options: ShellOptions): Promise<{ end: ShellEnd; output: string }> {
  const { signal, name, outputCharsMax, mayStartDaemons } = options
  const why = refusalOf(name)
  if (why !== undefined) return Promise.resolve({ end: { kind: 'refused', why }, output: '' })
  return new Promise((done) => {
    const env = { ...process.env, ...options.variables }
    const child = spawn('/bin/sh', ['-c', command], { env, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
    const { pid } = child
    // Without a descriptor left there is an error to come, and no streams.
    const pipes = [child.stdout, child.stderr].filter(Boolean)
    let output = ''
    for (const pipe of pipes) {
      pipe.setEncoding('utf8').on('data', (text: string) => {
        output = (output + text).slice(-outputCharsMax)
      })
    }
    child.once('error', (error) => finish({ kind: 'not started', why: error.message }))
    child.once('exit', (code, by) => {
      const end: ShellEnd = { kind: 'exited', code, by }
      if (!mayStartDaemons) return finish(end)
      const late = setTimeout(finish, OUTPUT_MS_MAX, end)
      child.once('close', () => {
        clearTimeout(late)
        finish(end)
      })
    })
    if (signal.aborted) kill()
    else signal.addEventListener('abort', kill, { once: true })

    function kill(): void {
      if (pid === undefined) return
      try {
        process.kill(-pid, 'SIGKILL')
      } catch {
        // It is gone, or belongs to another user by now, as behind sudo.
      }
      // The shell's exit does not cancel this, since its children may live on.
      setTimeout(() => {
        noteIfStuck(name, pid, child)
        finish({ kind: 'stuck' })
      }, KILL_MS_MAX).unref()
    }

    /** May be called more than once. The first call gives the result. */
    function finish(end: ShellEnd): void {
      signal.removeEventListener('abort', kill)
      child.unref()
      for (const pipe of pipes) {
        if (mayStartDaemons && pid !== undefined && pipe.readable) keepReading(pipe)
        pipe.destroy()
      }
      done({ end, output: output.trim() })
    }
  })
}

/**
 * A daemon that the command has started still has this pipe, and would die of SIGPIPE at its next line. So a `cat` takes our end, which
 * outlives us and ends with the daemon.
 */
function keepReading(pipe: Readable): void {
  spawn('cat', { stdio: [pipe, 'ignore', 'ignore'], detached: true, cwd: '/' })
    .on('error', () => {})
    .unref()
}
