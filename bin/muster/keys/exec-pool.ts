/** Runs one command repeatedly, with limited concurrency. */
import { Buffer } from 'node:buffer'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { inheritedEnv } from '../../../src/platform/inherited-env.ts'
import { printNotice } from '../cli/exit.ts'
import { CommandFailed, ETCDCTL_EXIT } from '../etcdctl/failures.ts'

/** The highest value of `--parallel`. */
export const PARALLEL_COMMANDS_MAX = 64

/** The kernel's size limit for one `NAME=value`, without the terminating zero byte. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1

/** An undefined value unsets the variable, even if this process has it. */
type ChildEnv = Readonly<Record<string, string | undefined>>

export class ExecPool {
  readonly #argv: readonly string[]
  readonly #runningMax: number
  readonly #running = new Set<ChildProcess>()
  #onSlotFree: () => void = () => {}

  /** @param argv The program and its arguments. Must not be empty. */
  constructor(argv: readonly string[], runningMax: number) {
    this.#argv = argv
    this.#runningMax = runningMax
  }

  /**
   * Starts the command once a slot is free, and resolves when it is running. If a variable cannot be passed to a process, the command is
   * skipped, because it would mistake the missing value for an empty one. Skipped and failed commands are reported on standard error.
   *
   * @param key Identifies the change in those messages. @throws CommandFailed when the program does not exist.
   */
  async start(key: string, variables: ChildEnv): Promise<void> {
    const problem = Object.entries(variables)
      .map(([name, value = '']) => envVariableProblem(name, value))
      .find((each) => each !== undefined)
    if (problem !== undefined)
      return printNotice(
        `the command is not run for ${key}: ${problem}. With --no-value it runs, and can read the key itself`,
      )
    while (this.#running.size >= this.#runningMax) {
      await new Promise<void>((resolve) => {
        this.#onSlotFree = resolve
      })
    }
    const [program = '', ...args] = this.#argv
    const child = spawn(program, args, {
      env: { ...inheritedEnv(), ...variables },
      stdio: ['ignore', 'inherit', 'inherit'],
    })
    this.#running.add(child)
    child.once('exit', (status, signal) => {
      if (status !== 0) printNotice(`the command for ${key} failed with ${signal ?? `exit status ${status}`}`)
      this.#running.delete(child)
      this.#onSlotFree()
    })
    try {
      await once(child, 'spawn')
    } catch (error) {
      throw new CommandFailed(ETCDCTL_EXIT.error, `exec: "${program}": ${reasonOf(error)}`)
    }
  }
}

function envVariableProblem(name: string, value: string): string | undefined {
  if (value.includes('\0')) return `${name} would have a zero byte`
  const bytes = Buffer.byteLength(name) + 1 + Buffer.byteLength(value)
  return bytes > VARIABLE_BYTES_MAX ? `${name} would have ${bytes} bytes, more than a process can be given` : undefined
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return 'code' in error && error.code === 'ENOENT' ? 'executable file not found in $PATH' : error.message
}
