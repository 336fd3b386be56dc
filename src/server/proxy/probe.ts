/**
 * One question to a member: does it serve?
 *
 * Owns: what is asked, and what counts as yes. Leaves to others: when to ask (`hang-detector.ts`).
 */
import type { Dispatcher } from 'undici'
import { PASSED_HEADER } from './headers.ts'

/**
 * Asks `/health`, which needs the leader's word: a member that is cut off from the others still answers `/version`, but its watches are
 * as dead as those of a frozen one. A refusal such as that of `--host-whitelist` shows a member that works, and counts as yes.
 *
 * @param proxyId so that a probe is not passed on by this proxy, if the URL leads back to it.
 */
export function isHealthy(member: Dispatcher, proxyId: string, msMax: number): Promise<boolean> {
  return new Promise((done) => {
    const signal = AbortSignal.timeout(msMax)
    // undici heeds the signal only once it has a connection.
    signal.addEventListener('abort', () => done(false))
    member.request({ method: 'GET', path: '/health', headers: [PASSED_HEADER, proxyId], signal }).then(
      ({ statusCode, body }) => {
        body.dump().catch(() => {})
        done(statusCode < 500)
      },
      () => done(false),
    )
  })
}
