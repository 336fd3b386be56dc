/**
 * The server as a process: read the options, start what they say, stop it on signals.
 *
 * Owns: the process: its arguments, standard streams, signals and exit status. Leaves to others: whether this Node.js is fit for it
 * (`../musterd.ts`).
 */

import { openSync } from 'node:fs'
import process from 'node:process'
import { messageOf } from '../../src/platform/coded-error.ts'
import type { ProcessLog } from '../../src/platform/log.ts'
import { printable, printableStack } from '../../src/platform/printable.ts'
import type { ServiceManager } from '../../src/platform/supervisor/systemd-notify.ts'
import type { Config } from '../../src/server/config/config.ts'
import type { RunningServer } from '../../src/server/running.ts'
import { setHeapLimit } from './heap-limit.ts'
import { keepPausesShort } from './short-pauses.ts'

/** How long a stop may take before the process ends anyway. Supervisors commonly kill after 10 s. */
const STOP_MS_MAX = 5_000
/** The next word of progress comes sooner. */
const PROGRESS_MS_MAX = 30_000
/** Two signals in so short a time are one: under npm, Ctrl-C comes from the terminal and again from npm. */
const SAME_SIGNAL_MS = 1_000

// There is one process, so there is one of each. `serve` sets them in this order.
let config: Config
let output: ProcessLog
let serviceManager: ServiceManager | undefined
let started: RunningServer | undefined
let stoppingSinceMs: number | undefined

/**
 * Resolves once clients are served, and ends the process if they never will be.
 *
 * @param keepCompiledCode is called when the code of a whole start has run.
 */
export async function serve(keepCompiledCode: () => void): Promise<void> {
  // Whoever read the output may go away; that is no reason to stop serving.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {})

  // Node.js opens its debugger on this signal, for anybody on this machine.
  process.on('SIGUSR1', () => {})
  if (process.pid === 1) await (await import('../../src/platform/supervisor/init-process.ts')).actAsInit()

  const loaded = await readOptions()
  config = loaded.config
  if (config.memoryLimitBytes > 0) setHeapLimit(config.memoryLimitBytes)
  output = await openLog()
  for (const warning of loaded.warnings) output.log.warn(warning)
  if (process.env['NOTIFY_SOCKET']) {
    serviceManager = await (await import('../../src/platform/supervisor/systemd-notify.ts')).findServiceManager(
      process.env,
    )
  }
  process.on('SIGTERM', stop)
  process.on('SIGINT', stop)

  const { start } = await import('../../src/server/server.ts')
  // Whoever waits for `READY=1` gives up after a time of its own, and is asked for more while a long start goes on.
  const running = await start(config, output.log, (sentence) => {
    serviceManager?.notify(`STATUS=${sentence}\nEXTEND_TIMEOUT_USEC=${PROGRESS_MS_MAX * 1000}`)
  }).catch(fail)
  started = running
  void running.finished.then((fatal) => (fatal === undefined ? end(0) : fail(fatal)))
  await running.ready.catch(fail)

  keepCompiledCode()
  keepPausesShort()
  const description = printable(running.describe())
  process.stdout.write(`musterd is ready: ${description}\n`)
  serviceManager?.notify(`READY=1\nSTATUS=${description}`)
}

/** Ends the process where the words ask for help or are wrong. */
async function readOptions(): Promise<{ readonly config: Config; readonly warnings: readonly string[] }> {
  const { loadConfig } = await import('../../src/server/config/load.ts')
  const loaded = loadConfig(process.argv.slice(2), process.env)
  if (!('exit' in loaded)) return loaded
  const { stdout = '', stderr = '', code } = loaded.exit
  process.stdout.write(stdout)
  process.stderr.write(code !== 0 && asksForJson() ? await fatalJson(stderr.replace(/^musterd: /, '').trim()) : stderr)
  process.exit(code)
}

async function openLog(): Promise<ProcessLog> {
  const { createLog } = await import('../../src/platform/log.ts')
  return createLog({
    level: config.logLevel,
    format: config.logFormat,
    descriptor: await logDescriptor(config.logOutput),
    colours: config.logOutput === 'stderr' && process.stderr.isTTY && process.env['NO_COLOR'] === undefined,
  })
}

/** A file is appended to, and made for this user's group and no one else when it is missing. */
async function logDescriptor(target: string): Promise<number> {
  if (target === 'stderr') return process.stderr.fd
  if (target === 'stdout') return process.stdout.fd
  try {
    return openSync(target, 'a', 0o640)
  } catch (error) {
    await say(`cannot write the log to ${target}: ${(error as Error).message}`, { code: 'MUSTER_LOG_UNWRITABLE' })
    process.exit(1)
  }
}

/** The first signal stops in order; a second one ends at once. While the data is still being read there is nothing to stop. */
function stop(signal: NodeJS.Signals): void {
  const nowMs = performance.now()
  if (stoppingSinceMs !== undefined) {
    if (nowMs - stoppingSinceMs > SAME_SIGNAL_MS) process.exit(1)
    return
  }
  stoppingSinceMs = nowMs
  output.log.info({ signal }, 'stopping')
  serviceManager?.notify('STOPPING=1\nSTATUS=stopping')
  if (started === undefined) {
    void end(0)
    return
  }
  setTimeout(() => {
    const told = say(`gave up on a graceful shutdown after ${STOP_MS_MAX} ms`, { code: 'MUSTER_STOP_TOO_SLOW' })
    void told.finally(() => process.exit(1))
  }, STOP_MS_MAX)
  started.stop().then(() => end(0), fail)
}

/** A condition that ends the process: one sentence, no stack. Anything else is a fault of ours and keeps its stack. */
async function fail(error: unknown): Promise<never> {
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  const why = code.startsWith('MUSTER_') ? { code } : { err: error }
  // Whoever reads the log elsewhere finds there why it ends.
  if (config.logOutput !== 'stderr') output.log.fatal(why, messageOf(error))
  await output.flush()
  await say(messageOf(error), why)
  return end(1)
}

/** The last sentence on standard error. The code stands behind it, so that what a line begins with stays what it was. */
async function say(sentence: string, why: { readonly code: string } | { readonly err: unknown }): Promise<void> {
  if (config.logFormat === 'json') process.stderr.write(await fatalJson(sentence, why))
  else if ('code' in why) process.stderr.write(`musterd: ${printable(sentence)} (${why.code})\n`)
  else process.stderr.write(`musterd: ${printableStack((why.err as Error | undefined)?.stack ?? sentence)}\n`)
}

async function fatalJson(sentence: string, fields: object = {}): Promise<string> {
  return (await import('../../src/platform/log.ts')).fatalLine(sentence, fields)
}

/** Whether JSON was asked for in words of which others could not be read. */
function asksForJson(): boolean {
  const [, word] = /\n--?log-format[=\n](.*)/.exec(`\n${process.argv.slice(2).join('\n')}`) ?? []
  const [own, former] = ['MUSTER', 'ETCD'].map((prefix) => process.env[`${prefix}_LOG_FORMAT`])
  return (word ?? own ?? former) === 'json'
}

/** Ends the process once its log is written. */
async function end(status: 0 | 1): Promise<never> {
  if (!(await output.flush())) (await import('../../src/platform/log.ts')).endWithoutLog()
  process.exit(status)
}
