/**
 * Runs one command again and again, beside itself, a bounded number at a time.
 *
 * Owns: starting it, both bounds: how many, and what a process can be given. Leaves to others: when and with which variables.
 */
import { Buffer } from 'node:buffer'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import process from 'node:process'
import { say } from '../cli/exit.ts'
import { CommandFailed, STATUS } from '../etcdctl/failures.ts'

/** Commands that run at a time; one more waits until one has ended, and with it the changes behind it. */
const RUNNING_MAX = 64

/** Bytes of one `NAME=value` that the kernel takes, without its end. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1

/** A command for each of many changes. */
export class ExecPool {
  readonly #argv: readonly string[]
  readonly #running = new Set<ChildProcess>()
  #freed: () => void = () => {}

  /** @param argv the program and its arguments; not empty. */
  constructor(argv: readonly string[]) {
    this.#argv = argv
  }

  /**
   * Starts it, once there is room. Resolves when it runs. A variable that no process can have is left out, and standard error says so.
   * @throws CommandFailed when there is no such program.
   */
  async start(variables: Readonly<Record<string, string>>): Promise<void> {
    while (this.#running.size >= RUNNING_MAX) {
      await new Promise<void>((done) => {
        this.#freed = done
      })
    }
    const [program = '', ...args] = this.#argv
    const env = { ...process.env }
    for (const [name, value] of Object.entries(variables)) {
      const problem = problemOf(name, value)
      if (problem === undefined) env[name] = value
      else {
        delete env[name]
        say(`${name} is not set: ${problem}; the command can ask for it by its key`)
      }
    }
    const child = spawn(program, args, { env, stdio: ['ignore', 'inherit', 'inherit'] })
    this.#running.add(child)
    child.once('close', () => {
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
  if (value.includes('\0')) return 'it has a zero byte'
  const bytes = Buffer.byteLength(name) + 1 + Buffer.byteLength(value)
  return bytes > VARIABLE_BYTES_MAX ? `it has ${bytes} bytes, more than a process can be given` : undefined
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return 'code' in error && error.code === 'ENOENT' ? 'executable file not found in $PATH' : error.message
}
