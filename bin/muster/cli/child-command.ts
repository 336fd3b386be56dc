/**
 * A command that an agent runs beside itself.
 *
 * Owns: starting it, passing signals on, its exit status as a shell would tell it. Leaves to others: when it is told to end, and which of its
 * processes a signal goes to (`src/platform/process-tree.ts`).
 */
import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import process from 'node:process'
import { isatty } from 'node:tty'
import { getsOwnGroup, ProcessTree } from '../../../src/platform/process-tree.ts'
import { say } from './exit.ts'

/** As shells have them. */
const CANNOT_RUN = 126
const NOT_FOUND = 127
const BY_SIGNAL = 128

/** A script ends at once when it is told to. The server behind it gets so long, and is then killed. Milliseconds. */
const REST_MS_MAX = 30_000

export interface ChildCommand {
  /** False: there is no such program, or it cannot be run. `exited` tells which. */
  readonly hasStarted: boolean
  /** Its exit status, 128 and the signal's number when one ended it. After a signal to end, it waits for all of it. Never rejects. */
  readonly exited: Promise<number>
  /** Ctrl-C on our terminal reaches it without us. */
  readonly sharesTerminal: boolean
  /** Ignored when it is gone. Where it belongs to somebody else by now, as behind sudo, standard error says so, and this returns false. */
  kill(signal: NodeJS.Signals): boolean
  /** Lets this process end without it. */
  abandon(): void
}

/**
 * Starts it with our input and outputs.
 * @param env Added to ours.
 * @param isGroup It gets a process group of its own, in which even processes are reached whose parents have ended.
 */
export function startChildCommand(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  isGroup = getsOwnGroup(),
): ChildCommand {
  const child = spawn(command, args, { stdio: 'inherit', env: { ...process.env, ...env }, detached: isGroup })
  const tree = child.pid === undefined ? undefined : new ProcessTree(child.pid, isGroup)
  const exited = new Promise<number>((done) => {
    child.on('error', (error) => {
      say(`cannot run "${command}": ${error.message}`)
      done('code' in error && error.code === 'ENOENT' ? NOT_FOUND : CANNOT_RUN)
    })
    child.once('exit', async (code, signal) => {
      if (tree?.isEnding === true) await tree.gone(REST_MS_MAX)
      done(code ?? BY_SIGNAL + (signal === null ? 0 : constants.signals[signal]))
    })
  })
  const kill = (signal: NodeJS.Signals): boolean => {
    try {
      tree?.signal(signal)
      return true
    } catch (error) {
      say(`the command cannot be signalled, and runs on: ${((error as Error).cause as Error).message}`)
      return false
    }
  }
  return {
    hasStarted: tree !== undefined,
    exited,
    kill,
    abandon: () => child.unref(),
    sharesTerminal: !isGroup && isatty(0),
  }
}
