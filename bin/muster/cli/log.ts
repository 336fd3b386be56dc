/**
 * The log of commands that keep running.
 *
 * Owns: adding the hint to a failure's `reason` or `error`. A line of its own would break a JSON log.
 */
import { createLog, endWithoutLog, type LogOptions, type ProcessLog } from '../../../src/platform/log.ts'
import { adviceOn } from './hints.ts'

/** As `createLog`, with hints. Flush it only at the end. */
export function commandLog(options: LogOptions): ProcessLog {
  const { log, flush } = createLog(options)
  const flushAtEnd = async (): Promise<boolean> => {
    const isWritten = await flush()
    if (!isWritten) endWithoutLog()
    return isWritten
  }
  return { log: log.child({}, { serializers: { reason: withAdvice, error: withAdvice } }), flush: flushAtEnd }
}

function withAdvice(reason: unknown): unknown {
  const advice = typeof reason === 'string' ? adviceOn(reason) : undefined
  return advice === undefined ? reason : `${reason}; hint: ${advice}`
}
