/**
 * What the probes of HTTP and gRPC share: the options of a TLS connection, and the reason for a failed one.
 */

import type { ConnectionOptions } from 'node:tls'
import { isUnknownCa } from '../../../client/transport/tls-failures.ts'
import { type Diagnosis, diagnosisOf, publicReason } from '../../../platform/public-reason.ts'
import { verifyingOptions } from '../../../platform/tls-trust.ts'
import type { TlsTarget } from './tls-options.ts'

export function tlsOf({ serverName, ca, skipVerify }: TlsTarget): ConnectionOptions {
  const name = serverName === undefined ? {} : { servername: serverName }
  if (skipVerify === true) return { ...name, rejectUnauthorized: false }
  return { ...name, ...verifyingOptions({ ca }) }
}

export function failureOf(error: unknown, timedOut: boolean): Diagnosis {
  if (timedOut) return { reason: publicReason`no answer in time` }
  if (!isUnknownCa(error)) return diagnosisOf(error)
  return {
    reason: publicReason`its certificate is signed by an unknown CA: give that CA with --check-ca, or as the check's ca`,
  }
}
