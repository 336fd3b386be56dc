/** Metrics for certificates and tokens, which alerts and the CLI use to warn before one expires. */
import type { AuthSource } from '../../auth/ports.ts'
import { AuthRecords } from '../../auth/records.ts'
import { isTokenExpiring, type Lifetime } from '../../platform/expiry.ts'
import type { Metrics } from '../../platform/metrics.ts'
import type { MemberTls } from '../tls/member-tls.ts'

const TLS_SIDES = ['client', 'peer'] as const

export function registerCertificateMetrics(metrics: Metrics, tls: MemberTls): void {
  const bySide = (time: 'expiresMs' | 'warnFromMs') => () =>
    TLS_SIDES.flatMap((side) => {
      const expiry = tls[side]?.expiry
      return expiry === undefined ? [] : [[{ side }, expiry[time] / 1000] as const]
    })
  metrics.labelledGauge(
    'muster_certificate_expiry_timestamp_seconds',
    'When the first certificate in the client or peer chain expires. Self-signed certificates of auto TLS are left out.',
    ['side'],
    bySide('expiresMs'),
  )
  metrics.labelledGauge(
    'muster_certificate_warning_timestamp_seconds',
    'From when that certificate is due for renewal, by its lifetime.',
    ['side'],
    bySide('warnFromMs'),
  )
  metrics.labelledGauge(
    'muster_ca_in_use',
    'The CAs that a member of muster init has loaded. 1: it is in the chain of its certificate. 0: it is only trusted.',
    ['side', 'sha256'],
    () =>
      TLS_SIDES.flatMap(
        (side) =>
          tls[side]?.memberFolderCas.map(({ sha256, isInUse }) => [{ side, sha256 }, Number(isInUse)] as const) ?? [],
      ),
  )
}

export function registerTokenMetrics(metrics: Metrics, auth: AuthSource): void {
  let cachedAuthIndex = 0
  // Cached by token id. A token never changes, and parsing tens of thousands after each rotation would stall the event loop.
  let lifetimes = new Map<string, Lifetime>()
  metrics.gauge('muster_tokens_expiring', 'Tokens that are due for replacement, by their lifetime.', () => {
    if (cachedAuthIndex !== auth.index) {
      cachedAuthIndex = auth.index
      const records = new AuthRecords(() => auth)
      const read = (id: string): Lifetime => {
        const { createdMs = 0, expiresMs = 0 } = records.token(id) ?? {}
        return { fromMs: createdMs, toMs: expiresMs }
      }
      lifetimes = new Map(auth.names('tokens').map((id) => [id, lifetimes.get(id) ?? read(id)]))
    }
    const nowMs = Date.now()
    return [...lifetimes.values()].filter((lifetime) => isTokenExpiring(lifetime, nowMs)).length
  })
}
