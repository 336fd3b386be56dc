/** Runs one command again and again, a bounded number at a time. */
import { Buffer } from 'node:buffer'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import process from 'node:process'
import { say } from '../cli/exit.ts'
import { CommandFailed, STATUS } from '../etcdctl/failures.ts'

/** The most that `--parallel` takes. */
export const RUNNING_MAX = 64

/** Bytes of one `NAME=value` that the kernel takes, without its end. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1

/** Undefined: the variable is not set, even if this process has it. */
type Variables = Readonly<Record<string, string | undefined>>

export class ExecPool {
  readonly #argv: readonly string[]
  readonly #runningMax: number
  readonly #running = new Set<ChildProcess>()
  #freed: () => void = () => {}

  /** @param argv the program and its arguments; not empty. */
  constructor(argv: readonly string[], runningMax: number) {
    this.#argv = argv
    this.#runningMax = runningMax
  }

  /**
   * Starts it, once there is room. Resolves when it runs. With a variable that no process can have it is not started, because it would take
   * the missing value for an empty one. Standard error tells of that, and of a command that fails.
   *
   * @param key names the change in those messages. @throws CommandFailed when there is no such program.
   */
  async start(key: string, variables: Variables): Promise<void> {
    const problem = Object.entries(variables)
      .map(([name, value = '']) => problemOf(name, value))
      .find((each) => each !== undefined)
    if (problem !== undefined)
      return say(`the command is not run for ${key}: ${problem}. With --no-value it runs, and can read the key itself`)
    while (this.#running.size >= this.#runningMax) {
      await new Promise<void>((done) => {
        this.#freed = done
      })
    }
    const [program = '', ...args] = this.#argv
    const child = spawn(program, args, {
      env: { ...process.env, ...variables },
      stdio: ['ignore', 'inherit', 'inherit'],
    })
    this.#running.add(child)
    child.once('exit', (status, signal) => {
      if (status !== 0) say(`the command for ${key} failed with ${signal ?? `exit status ${status}`}`)
      this.#running.delete(child)
      this.#freed()
    })
    try {
      await once(child, 'spawn')
    } catch (error) {
      throw new CommandFailed(STATUS.wrong, `exec: "${program}": ${reasonOf(error)}`)
    }
  }
}

function problemOf(name: string, value: string): string | undefined {
  if (value.includes('\0')) return `${name} would have a zero byte`
  const bytes = Buffer.byteLength(name) + 1 + Buffer.byteLength(value)
  return bytes > VARIABLE_BYTES_MAX ? `${name} would have ${bytes} bytes, more than a process can be given` : undefined
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return 'code' in error && error.code === 'ENOENT' ? 'executable file not found in $PATH' : error.message
}
