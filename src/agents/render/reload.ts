/**
 * Notifies the programs that read a file that it has been replaced, by a command or a signal.
 */

import { messageOf } from '../../platform/coded-error.ts'
import { readBytesAsync } from '../../platform/text-file.ts'
import { requestEngine } from '../engine-client.ts'
import { DOCKER_SOCKET, engineTarget, engineTlsFromEnv } from '../engine-target.ts'
import { RenderError } from './errors.ts'
import type { ReloadRule } from './resource.ts'
import { runCommand } from './shell.ts'

const SIGNAL_DEFAULT: NodeJS.Signals = 'SIGHUP'

/** The external dependencies of a reload. */
export interface ReloadPorts {
  /** Notifies the child of `muster render … -- COMMAND`, and returns false if it is not running. Undefined if there is no child. */
  readonly notifyChild: ((signal: NodeJS.Signals | undefined) => Promise<boolean>) | undefined
  /** Has `DOCKER_HOST` and Docker's other variables. */
  readonly env: NodeJS.ProcessEnv
}

/** Runs `reload_cmd`. @returns its output. @throws RenderError if it fails, which may be the new file's fault. */
export async function runReload(command: string, timeoutMs: number, signal: AbortSignal): Promise<string> {
  const { ok, exitDescription, output } = await runCommand(command, timeoutMs, signal)
  if (ok) return output
  throw reloadError(`reload_cmd ${exitDescription}${output === '' ? '' : `: ${output}`}`)
}

/**
 * Sends the signals that a rule specifies. Success does not show that the file is valid, because the recipient reads it later.
 * @param signalled The recipients already signalled for other files of the same change, with the results. No recipient gets the same signal
 * twice.
 * @returns whether there was any recipient. @throws RenderError if a recipient could not be signalled.
 */
export async function signalReaders(
  rule: ReloadRule,
  ports: ReloadPorts,
  signalled = new Map<string, boolean>(),
): Promise<boolean> {
  const { pidFile, container, signal = SIGNAL_DEFAULT } = rule
  const signalOnce = async (recipient: string, send: () => Promise<unknown>): Promise<boolean> => {
    if (!signalled.has(recipient)) signalled.set(recipient, (await send()) !== false)
    return signalled.get(recipient) === true
  }
  if (pidFile !== undefined) await signalOnce(`file ${pidFile} ${signal}`, () => signalPid(pidFile, signal))
  if (container !== undefined) {
    try {
      await signalOnce(`container ${container} ${signal}`, () => signalContainer(ports.env, container, signal))
    } catch (error) {
      throw reloadError(`cannot signal the container ${container}: ${messageOf(error)}`, error)
    }
  }
  const { notifyChild } = ports
  if (notifyChild === undefined || !targetsChild(rule)) return pidFile !== undefined || container !== undefined
  try {
    return await signalOnce(`child ${rule.signal}`, () => notifyChild(rule.signal))
  } catch (error) {
    throw reloadError(`cannot signal the command: ${messageOf(error)}`, error)
  }
}

/** Whether a rule applies to the child process: the COMMAND of `muster render … -- COMMAND`, if there is one. */
export function targetsChild({ command, signal, pidFile, container }: ReloadRule): boolean {
  return pidFile === undefined && container === undefined && (command === undefined || signal !== undefined)
}

async function signalPid(file: string, signal: NodeJS.Signals): Promise<void> {
  try {
    const text = String(await readBytesAsync(file)).trim()
    // 0 and negative numbers would signal whole process groups.
    if (!/^[1-9]\d*$/.test(text)) throw new Error('it contains no process id')
    process.kill(Number(text), signal)
  } catch (error) {
    throw reloadError(`cannot signal the process in ${file}: ${messageOf(error)}`, error)
  }
}

function reloadError(message: string, cause?: unknown): RenderError {
  return new RenderError('MUSTER_RENDER_RELOAD', message, cause)
}

const ENGINE_TIMEOUT_MS = 10_000
const ENGINE_ERROR_CHARS_MAX = 1_000

/** This is the only request that rendering sends to the container engine, whose API has full control of the machine. */
async function signalContainer(env: NodeJS.ProcessEnv, container: string, signal: NodeJS.Signals): Promise<void> {
  const host = env['DOCKER_HOST'] || DOCKER_SOCKET
  const path = `/containers/${encodeURIComponent(container)}/kill?signal=${signal}`
  const target = engineTarget(host, engineTlsFromEnv(host, env))
  const { status, text } = await requestEngine(target, { method: 'POST', path, timeoutMs: ENGINE_TIMEOUT_MS })
  if (status >= 300)
    throw new Error(`the container engine answered ${status}: ${text.slice(0, ENGINE_ERROR_CHARS_MAX).trim()}`)
}
