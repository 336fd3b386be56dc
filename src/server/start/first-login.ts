/**
 * `--initial-root-token-hash`: a new cluster has authentication enabled before it serves its first request.
 *
 * Owns: that it happens only where users and roles have never been touched. Every member tries, and all but the first find it done.
 */
import { decideFirstLogin } from '../../auth/flag.ts'
import type { Log } from '../../replica/ports.ts'
import { type LevelParts, reachAccessLevel } from '../cluster/level-on-demand.ts'

/** @returns one attempt, for a member that is caught up. It says whether clients may be served. */
export function firstLogin(parts: LevelParts, hash: string, log: Log): (done: (isDone: boolean) => void) => void {
  const { replica } = parts
  let isSaid = false
  return (done) => {
    if (hash === '' || replica.store.auth.index > 0) return done(true)
    const write = (): void => {
      const puts = decideFirstLogin(hash, Date.now())
      replica.write({ kind: 'access', prevAuthIndex: 0, puts }, ({ ok }) => {
        if (ok) log.info({}, 'authentication is enabled: root has the initial token, and guests have no rights')
        done(replica.store.auth.index > 0)
      })
    }
    // A majority must be enough to start. Whoever comes later has this option too, or is kept out.
    reachAccessLevel(
      parts,
      (answer) => {
        if (answer === undefined) return write()
        if ('members' in answer && !isSaid) {
          isSaid = true
          const what = 'run every member with a release that has tokens, and without --allow-downgrade'
          log.warn({}, `clients are not served until the initial token of root is set: ${what}`)
        }
        done(false)
      },
      true,
    )
  }
}
