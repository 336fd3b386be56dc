/**
 * A look over TCP: does anybody accept.
 *
 * Owns: one connection, which is closed at once.
 */

import { connect } from 'node:net'
import { dnsCache } from '../../../platform/dns-cache.ts'
import { type Diagnosis, diagnosisOf, publicReason } from '../../../platform/public-reason.ts'
import type { CheckResult } from './check.ts'

/** Connects once. Never rejects. */
export function checkTcp(host: string, port: number, signal: AbortSignal): Promise<CheckResult> {
  return new Promise((done) => {
    const socket = connect({ host, port, lookup: dnsCache.lookupInstance })
    const finish = (status: CheckResult['status'], diagnosis: Diagnosis): void => {
      signal.removeEventListener('abort', late)
      socket.destroy()
      done({ status, ...diagnosis })
    }
    const late = (): void => finish('critical', { reason: publicReason`no connection in time` })
    signal.addEventListener('abort', late, { once: true })
    socket.once('connect', () => finish('passing', { reason: publicReason`connected` }))
    // Stays after the end: a socket that is destroyed may still have something to say.
    socket.on('error', (error) => finish('critical', diagnosisOf(error)))
    if (signal.aborted) late()
  })
}
