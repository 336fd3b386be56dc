/**
 * The `musterd` process: reads the options, starts the server, and stops it on a signal. It handles the standard streams and the exit
 * status. `../musterd.ts` has already checked the Node.js version.
 */

import { openSync } from 'node:fs'
import process from 'node:process'
import { messageOf } from '../../src/platform/coded-error.ts'
import type { ProcessLog } from '../../src/platform/log.ts'
import { printable, printableStack } from '../../src/platform/printable.ts'
import type { ServiceManager } from '../../src/platform/supervisor/systemd-notify.ts'
import { ignoreHangupOffTerminal } from '../../src/platform/terminal.ts'
import type { Config } from '../../src/server/config/config.ts'
import type { RunningServer } from '../../src/server/running.ts'
import { tuneGarbageCollector } from './gc-tuning.ts'
import { setHeapLimit } from './heap-limit.ts'

/** How long a graceful shutdown may take before the process exits anyway. Supervisors commonly kill after 10 s. */
const STOP_MS_MAX = 5_000
/** Each progress report extends systemd's start timeout by this much. The next report comes sooner. */
const START_TIMEOUT_EXTENSION_MS = 30_000
/** Two signals within this time count as one. Under npm, Ctrl-C arrives from the terminal and again from npm. */
const SAME_SIGNAL_MS = 1_000

// Process-wide state. `serve` sets these variables in this order.
let config: Config
let processLog: ProcessLog
let serviceManager: ServiceManager | undefined
let runningServer: RunningServer | undefined
let stoppingSinceMs: number | undefined

/**
 * Resolves once clients are being served. Exits the process if startup fails.
 *
 * @param saveCompiledCode Called once all the startup code has run.
 */
export async function serve(saveCompiledCode: () => void): Promise<void> {
  // Keep serving if the reader of the output closes its pipe.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {})

  // By default this signal starts Node.js's debugger, which any local user can connect to.
  process.on('SIGUSR1', () => {})
  if (process.pid === 1) await (await import('../../src/platform/supervisor/init-process.ts')).actAsInit()
  ignoreHangupOffTerminal()

  const loaded = await readOptions()
  config = loaded.config
  if (config.memoryLimitBytes > 0) setHeapLimit(config.memoryLimitBytes)
  processLog = await openLog()
  for (const warning of loaded.warnings) processLog.log.warn(warning)
  if (process.env['NOTIFY_SOCKET']) {
    serviceManager = await (await import('../../src/platform/supervisor/systemd-notify.ts')).findServiceManager(
      process.env,
    )
  }
  process.on('SIGTERM', stop)
  process.on('SIGINT', stop)

  const { start } = await import('../../src/server/server.ts')
  // systemd waits only a limited time for `READY=1`, so extend its timeout while a long start is making progress.
  const running = await start(config, processLog.log, (message) => {
    serviceManager?.notify(`STATUS=${message}\nEXTEND_TIMEOUT_USEC=${START_TIMEOUT_EXTENSION_MS * 1000}`)
  }).catch(fail)
  runningServer = running
  void running.finished.then((fatal) => (fatal === undefined ? flushAndExit(0) : fail(fatal)))
  await running.ready.catch(fail)

  saveCompiledCode()
  tuneGarbageCollector()
  const description = printable(running.describe())
  process.stdout.write(`musterd is ready: ${description}\n`)
  serviceManager?.notify(`READY=1\nSTATUS=${description}`)
}

/** Exits the process if the arguments request help or are invalid. */
async function readOptions(): Promise<{ readonly config: Config; readonly warnings: readonly string[] }> {
  const { loadConfig } = await import('../../src/server/config/load.ts')
  const loaded = loadConfig(process.argv.slice(2), process.env)
  if (!('exit' in loaded)) return loaded
  const { stdout = '', stderr = '', code } = loaded.exit
  process.stdout.write(stdout)
  process.stderr.write(
    code !== 0 && isJsonLogRequested() ? await fatalJson(stderr.replace(/^musterd: /, '').trim()) : stderr,
  )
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

/** Appends to a log file. A missing file is created readable only by this user and group. */
async function logDescriptor(target: string): Promise<number> {
  if (target === 'stderr') return process.stderr.fd
  if (target === 'stdout') return process.stdout.fd
  try {
    return openSync(target, 'a', 0o640)
  } catch (error) {
    await printFatal(`cannot write the log to ${target}: ${(error as Error).message}`, {
      code: 'MUSTER_LOG_UNWRITABLE',
    })
    process.exit(1)
  }
}

/**
 * The first signal starts a graceful shutdown, and a second one exits at once. While the data is still loading, there is nothing to shut
 * down.
 */
function stop(signal: NodeJS.Signals): void {
  const nowMs = performance.now()
  if (stoppingSinceMs !== undefined) {
    if (nowMs - stoppingSinceMs > SAME_SIGNAL_MS) process.exit(1)
    return
  }
  stoppingSinceMs = nowMs
  processLog.log.info({ signal }, 'stopping')
  serviceManager?.notify('STOPPING=1\nSTATUS=stopping')
  if (runningServer === undefined) {
    void flushAndExit(0)
    return
  }
  const server = runningServer
  if (config.shutdownDelayMs === 0) return stopInTime(server)
  server.drain()
  setTimeout(() => stopInTime(server), config.shutdownDelayMs)
}

function stopInTime(server: RunningServer): void {
  setTimeout(() => {
    const printed = printFatal(`gave up on a graceful shutdown after ${STOP_MS_MAX} ms`, {
      code: 'MUSTER_STOP_TOO_SLOW',
    })
    void printed.finally(() => process.exit(1))
  }, STOP_MS_MAX)
  server.stop().then(() => flushAndExit(0), fail)
}

/**
 * Exits after a fatal error. An error with a `MUSTER_` code is printed as one sentence. Any other error is a bug and is printed with its
 * stack.
 */
async function fail(error: unknown): Promise<never> {
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  const details = code.startsWith('MUSTER_') ? { code } : { err: error }
  // If the log does not go to standard error, record the reason there too.
  if (config.logOutput !== 'stderr') processLog.log.fatal(details, messageOf(error))
  await processLog.flush()
  await printFatal(messageOf(error), details)
  return flushAndExit(1)
}

/** Prints the final message on standard error. The error code comes last, so that the line begins as it did in earlier releases. */
async function printFatal(
  message: string,
  details: { readonly code: string } | { readonly err: unknown },
): Promise<void> {
  if (config.logFormat === 'json') process.stderr.write(await fatalJson(message, details))
  else if ('code' in details) process.stderr.write(`musterd: ${printable(message)} (${details.code})\n`)
  else process.stderr.write(`musterd: ${printableStack((details.err as Error | undefined)?.stack ?? message)}\n`)
}

async function fatalJson(message: string, fields: object = {}): Promise<string> {
  return (await import('../../src/platform/log.ts')).fatalLine(message, fields)
}

/** Whether the arguments or variables request a JSON log. Used when the options as a whole could not be parsed. */
function isJsonLogRequested(): boolean {
  const [, flagFormat] = /\n--?log-format[=\n](.*)/.exec(`\n${process.argv.slice(2).join('\n')}`) ?? []
  const [musterFormat, etcdFormat] = ['MUSTER', 'ETCD'].map((prefix) => process.env[`${prefix}_LOG_FORMAT`])
  return (flagFormat ?? musterFormat ?? etcdFormat) === 'json'
}

/** Exits the process once the log is flushed. */
async function flushAndExit(status: 0 | 1): Promise<never> {
  if (!(await processLog.flush())) (await import('../../src/platform/log.ts')).exitDespiteBlockedLog()
  process.exit(status)
}
