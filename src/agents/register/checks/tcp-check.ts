/**
 * A health probe that opens a TCP connection and closes it at once.
 */

import { connect } from 'node:net'
import { dnsCache } from '../../../platform/dns-cache.ts'
import { type Diagnosis, diagnosisOf, publicReason } from '../../../platform/public-reason.ts'
import type { CheckResult } from './result.ts'

/** Connects once. Never rejects. */
export function checkTcp(host: string, port: number, signal: AbortSignal): Promise<CheckResult> {
  return new Promise((done) => {
    const socket = connect({ host, port, lookup: dnsCache.lookupInstance })
    const finish = (status: CheckResult['status'], diagnosis: Diagnosis): void => {
      signal.removeEventListener('abort', onTimeout)
      socket.destroy()
      done({ status, ...diagnosis })
    }
    const onTimeout = (): void => finish('critical', { reason: publicReason`no connection in time` })
    signal.addEventListener('abort', onTimeout, { once: true })
    socket.once('connect', () => finish('passing', { reason: publicReason`connected` }))
    // The error listener stays attached, because a destroyed socket can still emit errors.
    socket.on('error', (error) => finish('critical', diagnosisOf(error)))
    if (signal.aborted) onTimeout()
  })
}
