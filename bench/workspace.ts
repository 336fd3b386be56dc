/**
 * Tracks and cleans up the child processes and temporary folders of a benchmark run.
 *
 * Each process runs in its own process group and is killed by its id. Cleanup runs synchronously at exit, including after a Ctrl-C in the
 * middle of a benchmark.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'

/** Options for the standard streams of a child process. */
export interface SpawnOptions {
  /** `capture` gives the parent a pipe for standard output; otherwise output is dropped. */
  readonly output: 'capture' | 'drop'
  /** A file to which standard error is appended. Without it errors go to our own standard error. */
  readonly errorFile?: string
  /** Adds an IPC channel, for workers written in TypeScript. */
  readonly hasIpc?: boolean
}

/** The processes and folders of one run of the benchmark. */
export class Workspace {
  readonly #root = mkdtempSync(join(tmpdir(), 'muster-bench-'))
  readonly #children = new Set<ChildProcess>()
  #folderCount = 0

  constructor() {
    process.on('exit', () => this.close())
    for (const [signal, code] of [
      ['SIGINT', 130],
      ['SIGTERM', 143],
      ['SIGHUP', 129],
    ] as const) {
      process.on(signal, () => process.exit(code))
    }
  }

  /** Creates an empty folder that is removed at the end of the run. */
  createFolder(name: string): string {
    return mkdtempSync(join(this.#root, `${++this.#folderCount}-${name}-`))
  }

  /** Starts a process in its own process group, so that a Ctrl-C at the terminal reaches only the benchmark. */
  spawn(file: string, args: readonly string[], options: SpawnOptions): ChildProcess {
    const errors = options.errorFile === undefined ? undefined : openSync(options.errorFile, 'a')
    const output = options.output === 'capture' ? 'pipe' : 'ignore'
    const child = spawn(file, args, {
      detached: true,
      env: cleanEnvironment(),
      stdio: options.hasIpc ? ['ignore', output, errors ?? 'inherit', 'ipc'] : ['ignore', output, errors ?? 'inherit'],
    })
    if (errors !== undefined) closeSync(errors)
    this.#children.add(child)
    child.once('exit', () => this.#children.delete(child))
    child.once('error', () => this.#children.delete(child))
    return child
  }

  /** Kills the group of every process that is still running, and removes the folders. Safe to call twice. */
  close(): void {
    for (const { pid } of this.#children) if (pid !== undefined) signalGroup(pid, 'SIGKILL')
    this.#children.clear()
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** Sends a signal to a process group. Does nothing if the group has already exited. */
export function signalGroup(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-pid, signal)
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error
  }
}

/** Resolves when the process has exited. */
export function waitForExit(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve()
  return new Promise((resolve) => child.once('exit', () => resolve()))
}

/** Removes the calling shell's settings from the environment, so that both muster and etcd run with their defaults. */
function cleanEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^(ETCD_|MUSTER_|NODE_OPTIONS$|NODE_EXTRA_CA_CERTS$)/.test(name),
  )
  return Object.fromEntries(kept)
}
