/** Warns before a certificate of this member expires, and when its files cannot be used or are refused. */
import { runEvery } from '../../platform/every.ts'
import type { Alarms } from '../../replica/health/alarms.ts'
import type { MemberContext } from '../context.ts'
import type { MemberTls } from '../tls/member-tls.ts'

const POLL_INTERVAL_MS = 1000

export function watchCertificates({ tls, folder, stopping }: MemberContext, alarms: Pick<Alarms, 'warnOrClear'>): void {
  const check = (): void => {
    alarms.warnOrClear('MUSTER_CERTIFICATE_EXPIRES', warningOf(tls, Date.now()))
    alarms.warnOrClear('MUSTER_CERTIFICATE_UNUSABLE', tls.peer?.problem ?? tls.client?.problem)
    alarms.warnOrClear('MUSTER_FOLDER_REFUSED', folder?.problem)
  }
  runEvery(POLL_INTERVAL_MS, stopping, check)
  check()
}

function warningOf(tls: MemberTls, nowMs: number): string | undefined {
  const expiring = (['client', 'peer'] as const).flatMap((side) => {
    const expiry = tls[side]?.expiry
    if (expiry === undefined || nowMs < expiry.warnFromMs) return []
    const time = new Date(expiry.expiresMs).toISOString().replace(/T(.{5}).*/, ' $1 UTC')
    return [
      `the ${expiry.isCa ? 'CA' : 'certificate'} of the ${side} port ${expiry.expiresMs > nowMs ? 'expires' : 'has expired'} at ${time}`,
    ]
  })
  if (expiring.length === 0) return undefined
  const initFlag = expiring.some((text) => text.startsWith('the CA')) ? '--replace-ca trust' : '--renew'
  return `${expiring.join(', and ')}. Replace the files, which needs no restart; after muster init, run muster init ${initFlag}`
}
