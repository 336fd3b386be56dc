/** Runs a program once, with this process's standard streams. It forwards signals, and reports the exit status as a shell would. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { constants } from 'node:os'
import { printable } from '../../platform/printable.ts'
import { needsOwnGroup, ProcessTree } from '../../platform/process-tree.ts'
import { writeStderr } from '../../platform/standard-error.ts'

const EXIT_STATUS = { cannotRun: 126, notFound: 127, bySignal: 128 } as const
const LEFTOVER_MS_DEFAULT = 30_000

export interface ProgramOptions {
  readonly argv: readonly string[]
  /** The program's name in the "cannot run" message. Default: the command in quotes. */
  readonly label?: string | undefined
  /** Run the program in its own process group, which Ctrl-C does not reach, and in which even orphans can be found. */
  readonly hasOwnGroup?: boolean
  /**
   * If true, a process that handles the stop signal must stop its own children, and no process outlives a crash of the program or of
   * muster.
   */
  readonly isService?: boolean
  /**
   * How long descendants may outlive the program before they are killed. A wrapper script exits at once on a signal, but the server that it
   * started needs time.
   */
  readonly leftoverMs?: number
}

export class Program {
  /** Resolves to the exit status. After a stop signal, it waits for all descendants too. Never rejects. */
  readonly exited: Promise<number>
  #child: ChildProcess | undefined
  #tree: ProcessTree | undefined

  /** @param env The program's complete environment. */
  constructor(options: ProgramOptions, env: NodeJS.ProcessEnv) {
    this.exited = this.#run(options, env).catch((error: NodeJS.ErrnoException) => {
      writeStderr(`muster: cannot run ${printable(`${options.label ?? `"${options.argv[0]}"`}: ${error.message}`)}\n`)
      return error.code === 'ENOENT' ? EXIT_STATUS.notFound : EXIT_STATUS.cannotRun
    })
  }

  /** Undefined if the program could not be started, or has exited. */
  get tree(): ProcessTree | undefined {
    return this.#tree
  }

  /** Lets this process exit while the program is still running. */
  abandon(): void {
    this.#child?.unref()
  }

  async #run(options: ProgramOptions, env: NodeJS.ProcessEnv): Promise<number> {
    const { argv, hasOwnGroup = needsOwnGroup(), isService = false, leftoverMs = LEFTOVER_MS_DEFAULT } = options
    const [command = '', ...args] = isService ? withParentDeathSignal(argv) : argv
    const child = spawn(command, args, { stdio: 'inherit', env, detached: hasOwnGroup })
    const tree = child.pid === undefined ? undefined : new ProcessTree(child.pid, hasOwnGroup, isService)
    this.#child = child
    this.#tree = tree
    const status = await new Promise<number>((resolve, reject) => {
      child.on('error', reject)
      child.once('exit', (code, signal) =>
        resolve(code ?? EXIT_STATUS.bySignal + (signal ? constants.signals[signal] : 0)),
      )
    })
    if (tree?.isStopping === true) await tree.waitForExit(leftoverMs)
    else if (isService) await tree?.waitForExit(0)
    this.#tree = undefined
    return status
  }
}

/**
 * If muster is killed, an orphan would keep the port from its successor. Node.js cannot set a parent-death signal, but setpriv can, and
 * then executes the program.
 */
function withParentDeathSignal(argv: readonly string[]): readonly string[] {
  const [setpriv, ...flags] = ['/usr/bin/setpriv', '--pdeathsig', 'KILL', '--']
  return spawnSync(setpriv, [...flags, '/bin/true'], { stdio: 'ignore' }).status === 0
    ? [setpriv, ...flags, ...argv]
    : argv
}

/** Forwards a signal. If that is not permitted, as under sudo, it prints a message to standard error. */
export function forwardSignal(tree: ProcessTree | undefined, signal: NodeJS.Signals): void {
  try {
    tree?.signal(signal)
  } catch (error) {
    writeStderr(`muster: ${cannotSignalMessage(error as Error)}\n`)
  }
}

export function cannotSignalMessage({ cause }: Error): string {
  return `the command cannot be signalled, and runs on: ${(cause as Error).message}`
}
