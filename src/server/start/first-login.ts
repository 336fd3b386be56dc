/**
 * `--initial-root-token-hash`: a new cluster has authentication enabled before it serves its first request.
 *
 * With `--enforce-login` so has any cluster that is open to guests. Every member tries, and all but the first find it done.
 */

import { decideSecuring, isOpenToGuests } from '../../auth/flag.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { Log } from '../../replica/ports.ts'
import { type LevelParts, reachAccessLevel } from '../cluster/level-on-demand.ts'
import type { Config } from '../config/config.ts'

/** @returns one attempt, for a member that is caught up. It says whether clients may be served. */
export function firstLogin(
  parts: LevelParts,
  { initialRootTokenHash: hash, enforceLogin }: Config,
  log: Log,
): (done: (isDone: boolean) => void) => void {
  const { replica } = parts
  const records = new AuthRecords(() => replica.store.auth)
  const isDone = (): boolean => hash === '' || (enforceLogin ? !isOpenToGuests(records) : records.index > 0)
  let isSaid = false
  return (done) => {
    if (isDone()) return done(true)
    const write = (): void => {
      if (isDone()) return done(true)
      const puts = decideSecuring(records, { hash, sinceMs: 0 }, Date.now())
      replica.write({ kind: 'access', prevAuthIndex: records.index, puts }, ({ ok }) => {
        if (ok) log.info({}, 'authentication is enabled: root has a token, and guests have no rights')
        done(isDone())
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
