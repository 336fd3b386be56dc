/**
 * Warns before a certificate of this member expires.
 *
 * Owns: how long before. Leaves to others: reading the files again when they change (`../tls/`).
 */
import type { Alarms } from '../../replica/health/alarms.ts'
import type { Clock } from '../../replica/ports.ts'
import type { MemberTls } from '../tls/member-tls.ts'

const LOOK_MS = 1000
const AHEAD_MS_MAX = 30 * 86_400_000
/** Of its life. cert-manager and Vault renew when a third is left, and a warning before that would be noise. */
const AHEAD_SHARE = 1 / 5

export class CertificateWatch {
  readonly #looking: NodeJS.Timeout

  constructor(tls: MemberTls, alarms: Pick<Alarms, 'warn' | 'clear'>, clock: Pick<Clock, 'wallMs'>) {
    const look = (): void => {
      const text = warningOf(tls, clock.wallMs())
      if (text === undefined) alarms.clear('MUSTER_CERTIFICATE_EXPIRES')
      else alarms.warn('MUSTER_CERTIFICATE_EXPIRES', text)
    }
    this.#looking = setInterval(look, LOOK_MS).unref()
    look()
  }

  end(): void {
    clearInterval(this.#looking)
  }
}

function warningOf(tls: MemberTls, nowMs: number): string | undefined {
  const ending = (['client', 'peer'] as const).flatMap((side) => {
    const life = tls[side]?.validity
    if (life === undefined || life.toMs - nowMs > Math.min(AHEAD_MS_MAX, (life.toMs - life.fromMs) * AHEAD_SHARE))
      return []
    const time = new Date(life.toMs).toISOString().replace(/T(.{5}).*/, ' $1 UTC')
    return [`the certificate of the ${side} port ${life.toMs > nowMs ? 'expires' : 'has expired'} at ${time}`]
  })
  if (ending.length === 0) return undefined
  return `${ending.join(', and ')}. Replace the files, which needs no restart; after muster init, run muster init --renew`
}
