/** One run of a program that has our standard streams: its start, its signals, and its exit status as a shell would give it. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { constants } from 'node:os'
import { printable } from '../../platform/printable.ts'
import { needsOwnGroup, ProcessTree } from '../../platform/process-tree.ts'
import { writeError } from '../../platform/standard-error.ts'

const STATUS = { cannotRun: 126, notFound: 127, bySignal: 128 } as const
const LEFTOVER_MS_DEFAULT = 30_000

export interface ProgramOptions {
  readonly argv: readonly string[]
  /** Its name in the message that it cannot be run. Default: the command in quotes. */
  readonly label?: string | undefined
  /** It gets a process group of its own, which Ctrl-C does not reach, and in which even orphans can be found. */
  readonly hasOwnGroup?: boolean
  /** A process that handles the stop signal stops its own children, and nothing outlives a crash of the program or of muster. */
  readonly isService?: boolean
  /** A script ends at once when it is told to. The server behind it gets so long, and is then killed. */
  readonly leftoverMs?: number
}

export class Program {
  /** After a stop signal, it waits for all descendants too. Never rejects. */
  readonly exited: Promise<number>
  #child: ChildProcess | undefined
  #tree: ProcessTree | undefined

  /** @param env Its whole environment. */
  constructor(options: ProgramOptions, env: NodeJS.ProcessEnv) {
    this.exited = this.#run(options, env).catch((error: NodeJS.ErrnoException) => {
      writeError(`muster: cannot run ${printable(`${options.label ?? `"${options.argv[0]}"`}: ${error.message}`)}\n`)
      return error.code === 'ENOENT' ? STATUS.notFound : STATUS.cannotRun
    })
  }

  /** Undefined: it could not be started, or has exited. */
  get tree(): ProcessTree | undefined {
    return this.#tree
  }

  /** Lets this process end without it. */
  abandon(): void {
    this.#child?.unref()
  }

  async #run(options: ProgramOptions, env: NodeJS.ProcessEnv): Promise<number> {
    const { argv, hasOwnGroup = needsOwnGroup(), isService = false, leftoverMs = LEFTOVER_MS_DEFAULT } = options
    const [command = '', ...args] = isService ? tiedToUs(argv) : argv
    const child = spawn(command, args, { stdio: 'inherit', env, detached: hasOwnGroup })
    const tree = child.pid === undefined ? undefined : new ProcessTree(child.pid, hasOwnGroup, isService)
    this.#child = child
    this.#tree = tree
    const status = await new Promise<number>((resolve, reject) => {
      child.on('error', reject)
      child.once('exit', (code, signal) => resolve(code ?? STATUS.bySignal + (signal ? constants.signals[signal] : 0)))
    })
    if (tree?.isEnding === true) await tree.waitForExit(leftoverMs)
    else if (isService) await tree?.waitForExit(0)
    this.#tree = undefined
    return status
  }
}

/** If muster is killed, an orphan would keep the port from its successor. Node.js cannot ask the kernel to end it, but setpriv can, and then becomes the program. */
function tiedToUs(argv: readonly string[]): readonly string[] {
  const [setpriv, ...flags] = ['/usr/bin/setpriv', '--pdeathsig', 'KILL', '--']
  return spawnSync(setpriv, [...flags, '/bin/true'], { stdio: 'ignore' }).status === 0
    ? [setpriv, ...flags, ...argv]
    : argv
}

/** Passes a signal on. If we may not, as behind sudo, standard error says so. */
export function passSignal(tree: ProcessTree | undefined, signal: NodeJS.Signals): void {
  try {
    tree?.signal(signal)
  } catch (error) {
    writeError(`muster: ${runsOnText(error as Error)}\n`)
  }
}

export function runsOnText({ cause }: Error): string {
  return `the command cannot be signalled, and runs on: ${(cause as Error).message}`
}
