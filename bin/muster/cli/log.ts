/**
 * Logging for long-running commands, including their final error message.
 *
 * Writing to the log never blocks on a slow reader. A hint is appended to the `reason` or `error` field, because a separate line would
 * break a JSON log.
 */
import process from 'node:process'
import { createLog, exitDespiteBlockedLog, fatalLine, type ProcessLog } from '../../../src/platform/log.ts'
import { setStderrQueue } from '../../../src/platform/standard-error.ts'
import { formatError, printNotice } from './exit.ts'
import { hintForError } from './hints.ts'

export type CommandLog = ProcessLog['log']

export interface LogFlags {
  readonly debug?: boolean
  readonly logFormat?: string
}

/** Runs a command with a log. @returns its exit status, which is 1 after an error. */
export async function withLog(flags: LogFlags, run: (log: CommandLog) => Promise<number>): Promise<number> {
  const format = flags.logFormat === 'json' ? 'json' : 'pretty'
  const { log, write, flush } = createLog({
    level: flags.debug === true ? 'debug' : 'info',
    format,
    descriptor: 2,
    colours: process.stderr.isTTY === true && !process.env['NO_COLOR'],
  })
  setStderrQueue(write)
  try {
    return await run(log.child({}, { serializers: { reason: appendHint, error: appendHint } }))
  } catch (error) {
    if (!(error instanceof Error)) throw error
    if (format === 'json') write(fatalLine(error.message, 'code' in error ? { code: error.code } : {}))
    else printNotice(formatError(error))
    return 1
  } finally {
    if (await flush()) setStderrQueue(undefined)
    else exitDespiteBlockedLog()
  }
}

function appendHint(reason: unknown): unknown {
  const advice = typeof reason === 'string' ? hintForError(reason) : undefined
  return advice === undefined ? reason : `${reason}; hint: ${advice}`
}
