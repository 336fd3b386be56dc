/**
 * The log of commands that keep running, and their last words.
 *
 * Owns: that nothing they say waits for a reader, and adding the hint to a failure's `reason` or `error`. A line of its own would break a JSON log.
 */
import process from 'node:process'
import { createLog, endWithoutLog, fatalLine, type ProcessLog } from '../../../src/platform/log.ts'
import { queueErrors } from '../../../src/platform/standard-error.ts'
import { failureText, say } from './exit.ts'
import { adviceOn } from './hints.ts'

export type CommandLog = ProcessLog['log']

export interface LogFlags {
  readonly debug?: boolean
  readonly logFormat?: string
}

/** Runs all of a command. @returns its exit status, which is 1 after an error. */
export async function withLog(flags: LogFlags, run: (log: CommandLog) => Promise<number>): Promise<number> {
  const format = flags.logFormat === 'json' ? 'json' : 'pretty'
  const { log, write, flush } = createLog({
    level: flags.debug === true ? 'debug' : 'info',
    format,
    descriptor: 2,
    colours: process.stderr.isTTY === true && !process.env['NO_COLOR'],
  })
  queueErrors(write)
  try {
    return await run(log.child({}, { serializers: { reason: withAdvice, error: withAdvice } }))
  } catch (error) {
    if (!(error instanceof Error)) throw error
    if (format === 'json') write(fatalLine(error.message, 'code' in error ? { code: error.code } : {}))
    else say(failureText(error))
    return 1
  } finally {
    if (await flush()) queueErrors(undefined)
    else endWithoutLog()
  }
}

function withAdvice(reason: unknown): unknown {
  const advice = typeof reason === 'string' ? adviceOn(reason) : undefined
  return advice === undefined ? reason : `${reason}; hint: ${advice}`
}
