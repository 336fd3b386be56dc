/**
 * Check and reload commands.
 *
 * Owns: one command by the shell: its time, its output, and that nothing of it is left when its time is over.
 */

import { spawn } from 'node:child_process'
import type { Readable } from 'node:stream'
import { noteStuck, refusalOf } from '../../platform/stuck-commands.ts'

/** Characters of output that are kept; of more, the end. */
const OUTPUT_CHARS_MAX = 16 * 1024
/** How long output is waited for after the end: what a command leaves running in the background may hold it open for ever. */
const OUTPUT_MS_MAX = 100

/** How long its end is waited for after it was killed. */
const KILL_MS_MAX = 2_000

export interface CommandResult {
  /** It ended with status 0, in time. */
  readonly ok: boolean
  /** How it ended, for people. */
  readonly how: string
  /** The end of both outputs. */
  readonly output: string
}

/**
 * Runs `sh -c`. Never rejects.
 *
 * @param timeoutMs After it the command and its children are killed.
 * @param name Stuck runs are counted by it. Give one if the command's text differs from run to run.
 */
export function runCommand(
  command: string,
  timeoutMs: number,
  signal?: AbortSignal,
  name = command,
): Promise<CommandResult> {
  const refusal = refusalOf(name)
  if (refusal !== undefined) return Promise.resolve({ ok: false, how: refusal, output: '' })
  return new Promise((done) => {
    // A group of its own, so that the whole of it can be killed.
    const child = spawn('/bin/sh', ['-c', command], { stdio: ['ignore', 'pipe', 'pipe'], detached: true })
    let output = ''
    let why: string | undefined
    let giveUp: NodeJS.Timeout | undefined
    const take = (text: string): void => {
      output = (output + text).slice(-OUTPUT_CHARS_MAX)
    }
    // Without a descriptor left there is an error to come, and no streams.
    child.stdout?.setEncoding('utf8').on('data', take)
    child.stderr?.setEncoding('utf8').on('data', take)
    const kill = (reason: string): void => {
      why ??= reason
      if (child.pid === undefined) return
      killGroup(child.pid)
      // It may belong to another user by now, as behind sudo.
      giveUp ??= setTimeout(() => {
        noteStuck(name, child)
        finish(false, `${why}, and cannot be killed: it runs on`)
      }, KILL_MS_MAX)
    }
    const stop = (): void => kill('was interrupted')
    const timer = setTimeout(() => kill(`took longer than ${timeoutMs / 1000} s`), timeoutMs)
    signal?.addEventListener('abort', stop, { once: true })
    const finish = (ok: boolean, how: string): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', stop)
      clearTimeout(giveUp)
      child.unref()
      for (const pipe of [child.stdout, child.stderr]) {
        if (child.pid !== undefined && pipe?.readable === true) keepReading(pipe)
        pipe?.destroy()
      }
      done({ ok, how, output: output.trim() })
    }
    child.once('error', (error) => finish(false, `could not start: ${error.message}`))
    child.once('exit', (code, by) => {
      const how = why ?? (by === null ? `ended with status ${code}` : `was ended by ${by}`)
      const late = setTimeout(() => finish(code === 0 && why === undefined, how), OUTPUT_MS_MAX)
      child.once('close', () => {
        clearTimeout(late)
        finish(code === 0 && why === undefined, how)
      })
    })
    if (signal?.aborted === true) stop()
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

function killGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL')
  } catch {
    // It is gone, or not ours to kill. Its exit tells which.
  }
}
