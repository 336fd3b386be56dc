/**
 * A child process started by a test: its streamed output, its exit status and signals to it.
 *
 * Ensures that no child outlives the test run. The caller decides what to start and how to interpret the output.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { ProcessTree } from '../../src/platform/process-tree.ts'

/** The repository's root, where processes run unless told otherwise. */
export const ROOT = join(import.meta.dirname, '..', '..')
/** The Node.js that this repository pins, also where another one runs the tests. */
export const NODE = realpathSync(join(ROOT, 'node_modules', '.bin', 'node'))

/** What every child gets, beside PATH and HOME. */
export const INHERITED: NodeJS.ProcessEnv = {
  // Agents put their sockets there, and must not meet those of the user's own agents.
  TMPDIR: process.env['TMPDIR'],
  // Half of what starting a member costs is compiling.
  NODE_COMPILE_CACHE: join(ROOT, 'node_modules', '.cache', 'compile'),
}

/** Characters of output kept per stream; of more, the end is kept. */
const OUTPUT_MAX = 4_000_000
/** Characters per stream that the report of a death shows. */
const REPORT_MAX = 6_000
/** A test that makes its child fail may have a step or two to finish before it asks how the child ended. */
const NOTICE_MS = 2_000
const ENDING_SIGNALS = ['SIGINT', 'SIGKILL', 'SIGQUIT', 'SIGTERM']

export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export interface ChildOptions {
  readonly cwd?: string
  /** Added to PATH, HOME and `INHERITED`, which is all that a child inherits: what else is set where the tests run must not matter. */
  readonly env?: NodeJS.ProcessEnv
  /** In a process group of its own, so that signals reach its children too, as Ctrl-C in a terminal would. */
  readonly group?: boolean
  /** Its standard input is a pipe that the test writes to. */
  readonly input?: boolean
}

function killIfRunning(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // It has exited meanwhile.
  }
}

const alive = new Set<Child>()
process.on('exit', () => {
  for (const child of alive) child.kill('SIGKILL')
})

let failRunningTest: ((error: Error) => void) | undefined

/** Runs a test. Rejects if a child fails meanwhile, unless the test has ended it, asks how it ended, or has called `mayFail`. */
export function unlessChildDies(test: () => unknown): Promise<void> {
  const death = Promise.withResolvers<never>()
  failRunningTest = death.reject
  return Promise.race([test(), death.promise])
}

export class Child {
  readonly #process: ChildProcess
  readonly #group: boolean
  readonly #exited: Promise<Exit>
  #exit: Exit | undefined
  #mayFail = false
  stdout = ''
  stderr = ''
  readonly #watchers = new Set<() => void>()

  constructor(command: string, args: readonly string[], options: ChildOptions = {}) {
    this.#group = options.group ?? false
    this.#process = spawn(command, args, {
      cwd: options.cwd ?? ROOT,
      env: {
        PATH: process.env['PATH'],
        HOME: process.env['HOME'],
        ...INHERITED,
        ...options.env,
      },
      stdio: [options.input ? 'pipe' : 'ignore', 'pipe', 'pipe'],
      detached: this.#group,
    })
    alive.add(this)
    this.#process.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.stdout = (this.stdout + text).slice(-OUTPUT_MAX)
      this.#changed()
    })
    this.#process.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.stderr = (this.stderr + text).slice(-OUTPUT_MAX)
      this.#changed()
    })
    this.#exited = new Promise((done, failed) => {
      this.#process.once('error', (error) => {
        alive.delete(this)
        failed(error)
        this.#died(error.message)
      })
      this.#process.once('close', (code, signal) => {
        alive.delete(this)
        this.#exit = { code, signal }
        done(this.#exit)
        this.#changed()
      })
    })
    // Not at 'close': its own children may keep its output open.
    this.#process.once('exit', (code, signal) => {
      if (code !== 0) this.#died(signal ?? `status ${code}`)
    })
    // Whoever waits for its end hears of it; nobody has to wait.
    this.#exited.catch(() => {})
  }

  /** Resolves when the process has ended and all its output was read. Rejects when it could not be started. */
  get exited(): Promise<Exit> {
    return this.mayFail().#exited
  }

  /** How it ended, once it has. */
  get exit(): Exit | undefined {
    if (this.#exit !== undefined) this.mayFail()
    return this.#exit
  }

  /** Unlike a look at `exit`, this does not excuse a failure. */
  get running(): boolean {
    return this.#exit === undefined
  }

  /** Its failure does not fail the test. */
  mayFail(): this {
    this.#mayFail = true
    return this
  }

  write(text: string): void {
    if (this.#process.stdin === null) throw new Error('start the child with `input: true`')
    this.#process.stdin.write(text)
  }

  get pid(): number {
    if (this.#process.pid === undefined) throw new Error('the process did not start')
    return this.#process.pid
  }

  /** Bytes of memory that it occupies now. Throws once it has ended, also before its end was heard of. Linux only. */
  get residentBytes(): number {
    const bytes = this.#residentBytes()
    if (bytes === undefined) throw new Error('the process has ended, and occupies no memory')
    return bytes
  }

  /** Looks ten times a second, until it ends, how much memory it occupies; tells the most that was seen, in bytes. */
  watchResidentBytes(): () => number {
    let most = 0
    const looking = setInterval(() => {
      most = Math.max(most, this.#residentBytes() ?? 0)
    }, 100)
    this.#exited.finally(() => clearInterval(looking)).catch(() => {})
    return () => most
  }

  /** A process whose end is not known here yet may be gone, or be listed without memory. */
  #residentBytes(): number | undefined {
    try {
      const kib = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${this.pid}/status`, 'utf8'))?.[1]
      return kib === undefined ? undefined : Number(kib) * 1024
    } catch (error) {
      if (error instanceof Error && 'code' in error && (error.code === 'ENOENT' || error.code === 'ESRCH')) return
      throw error
    }
  }

  /** Sends a signal, to the whole group where it has its own. Whoever is gone is left alone. */
  kill(signal: NodeJS.Signals): void {
    if (ENDING_SIGNALS.includes(signal)) this.mayFail()
    const { pid } = this.#process
    if (pid === undefined || (this.#exit !== undefined && !this.#group)) return
    try {
      process.kill(this.#group ? -pid : pid, signal)
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error
    }
  }

  /** Kills it and its descendants when it still runs; resolves when it is gone. A program that has only just started has no guard yet. */
  end(): Promise<Exit> {
    const { pid, exitCode, signalCode } = this.#process
    const isAlive = pid !== undefined && (exitCode ?? signalCode) === null
    // Otherwise it could start another process between the scan and the kill.
    if (isAlive) this.#process.kill('SIGSTOP')
    const family = isAlive ? new ProcessTree(pid, false).pids : []
    this.kill('SIGKILL')
    for (const one of family) killIfRunning(one)
    return this.#exited
  }

  /** Waits until standard output or standard error holds the pattern. Rejects when it ends or time runs out before. */
  untilOutput(pattern: RegExp, msMax = 60_000): Promise<RegExpExecArray> {
    return new Promise((done, failed) => {
      const finish = (): void => {
        clearTimeout(timer)
        this.#watchers.delete(look)
      }
      const look = (): void => {
        const match = pattern.exec(this.stdout) ?? pattern.exec(this.stderr)
        if (match === null && this.#exit === undefined) return
        finish()
        if (match !== null) done(match)
        else {
          // The caller hears of the end now, and may have expected it.
          this.mayFail()
          failed(new Error(`ended before it printed ${pattern}:\n${this.stdout}${this.stderr}`))
        }
      }
      const timer = setTimeout(() => {
        finish()
        failed(new Error(`did not print ${pattern} in ${msMax} ms:\n${this.stdout}${this.stderr}`))
      }, msMax)
      this.#watchers.add(look)
      look()
    })
  }

  #died(how: string): void {
    const fail = failRunningTest
    setTimeout(() => {
      if (this.#mayFail) return
      const output = this.stdout.slice(-REPORT_MAX) + this.stderr.slice(-REPORT_MAX)
      fail?.(new Error(`a child died (${how}): ${this.#process.spawnargs.join(' ')}\n${output}`))
    }, NOTICE_MS).unref()
  }

  #changed(): void {
    for (const watcher of [...this.#watchers]) watcher()
  }
}
