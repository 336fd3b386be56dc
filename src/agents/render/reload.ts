/**
 * Telling those who read a file that there is a new one.
 *
 * Owns: whom a rule means, and the sentence when somebody could not be told. Leaves to others: when.
 */

import { messageOf } from '../../platform/coded-error.ts'
import { readBytesAsync } from '../../platform/text-file.ts'
import { requestEngine } from '../engine-client.ts'
import { DOCKER_SOCKET, engineTarget, engineTlsFromEnv } from '../engine-target.ts'
import { RenderError } from './errors.ts'
import type { ReloadRule } from './resource.ts'
import { runCommand } from './shell.ts'

const SIGNAL_DEFAULT: NodeJS.Signals = 'SIGHUP'

/** What a reload may touch beside the rule. */
export interface ReloadPorts {
  /** Tells the child of `muster render … -- COMMAND`, false: it does not run; undefined: there is none. */
  readonly tellChild: ((signal: NodeJS.Signals | undefined) => Promise<boolean>) | undefined
  /** Has `DOCKER_HOST` and Docker's other variables. */
  readonly env: NodeJS.ProcessEnv
}

/** Runs `reload_cmd`. @returns what it printed. @throws RenderError when it fails, which may be the new file's fault. */
export async function runReload(command: string, commandMs: number, signal: AbortSignal): Promise<string> {
  const { ok, how, output } = await runCommand(command, commandMs, signal)
  if (ok) return output
  throw failed(`reload_cmd ${how}${output === '' ? '' : `: ${output}`}`)
}

/**
 * Signals whom a rule means beside its command. That says nothing of the file: who gets the signal looks at it later.
 * @param told Whom other files of the same change have signalled, with what came of it. Nobody gets the same signal twice.
 * @returns whether there was anybody. @throws RenderError when one of those whom it names could not be told.
 */
export async function signalReaders(
  rule: ReloadRule,
  ports: ReloadPorts,
  told = new Map<string, boolean>(),
): Promise<boolean> {
  const { pidFile, container, signal = SIGNAL_DEFAULT } = rule
  const once = async (whom: string, tell: () => Promise<unknown>): Promise<boolean> => {
    if (!told.has(whom)) told.set(whom, (await tell()) !== false)
    return told.get(whom) === true
  }
  if (pidFile !== undefined) await once(`file ${pidFile} ${signal}`, () => signalPid(pidFile, signal))
  if (container !== undefined) {
    try {
      await once(`container ${container} ${signal}`, () => signalContainer(ports.env, container, signal))
    } catch (error) {
      throw failed(`cannot signal the container ${container}: ${messageOf(error)}`, error)
    }
  }
  const { tellChild } = ports
  if (tellChild === undefined || !meansChild(rule)) return pidFile !== undefined || container !== undefined
  try {
    return await once(`child ${rule.signal}`, () => tellChild(rule.signal))
  } catch (error) {
    throw failed(`cannot signal the command: ${messageOf(error)}`, error)
  }
}

/** Whether a rule is for the COMMAND of `muster render`, if there is one. */
export function meansChild({ command, signal, pidFile, container }: ReloadRule): boolean {
  return pidFile === undefined && container === undefined && (command === undefined || signal !== undefined)
}

async function signalPid(file: string, signal: NodeJS.Signals): Promise<void> {
  try {
    const text = String(await readBytesAsync(file)).trim()
    // 0 and negative numbers mean whole groups.
    if (!/^[1-9]\d*$/.test(text)) throw new Error('it contains no process id')
    process.kill(Number(text), signal)
  } catch (error) {
    throw failed(`cannot signal the process in ${file}: ${messageOf(error)}`, error)
  }
}

function failed(message: string, cause?: unknown): RenderError {
  return new RenderError('MUSTER_RENDER_RELOAD', message, cause)
}

const ENGINE_TIMEOUT_MS = 10_000
const ENGINE_SHOWN_CHARS_MAX = 1_000

/** Nothing else is asked of the engine, which can do anything on the machine. */
async function signalContainer(env: NodeJS.ProcessEnv, container: string, signal: NodeJS.Signals): Promise<void> {
  const host = env['DOCKER_HOST'] || DOCKER_SOCKET
  const path = `/containers/${encodeURIComponent(container)}/kill?signal=${signal}`
  const target = engineTarget(host, engineTlsFromEnv(host, env))
  const { status, text } = await requestEngine(target, { method: 'POST', path, timeoutMs: ENGINE_TIMEOUT_MS })
  if (status >= 300)
    throw new Error(`the container engine answered ${status}: ${text.slice(0, ENGINE_SHOWN_CHARS_MAX).trim()}`)
}
