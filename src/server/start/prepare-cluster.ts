/**
 * Sets up what a cluster needs before a member serves its first request. Every member tries, and all but the first find it done.
 *
 * - Raises the cluster to the base feature level (`store/commands/feature-level.ts`), so that no route has to check whether its command is enabled.
 * - With `--initial-root-token-hash`, enables authentication in a new cluster. With `--enforce-login` too, it does so in any cluster that
 * is open to guests.
 */

import { isOpenToGuests, putsToSecureCluster } from '../../auth/enable.ts'
import { AuthRecords } from '../../auth/records.ts'
import type { Log } from '../../platform/logger.ts'
import type { Replica } from '../../replica/replica.ts'
import { LEVEL_BASE } from '../../store/commands/feature-level.ts'
import type { Config } from '../config/config.ts'

/** Makes one attempt, on a member that has caught up. @param done Receives whether clients may be served. */
export function prepareCluster(
  replica: Pick<Replica, 'store' | 'write'>,
  config: Config,
  log: Log,
  done: (isPrepared: boolean) => void,
): void {
  const { initialRootTokenHash: hash, enforceLogin } = config
  const records = new AuthRecords(() => replica.store.auth)
  const isAuthSetUp = (): boolean => hash === '' || (enforceLogin ? !isOpenToGuests(records) : records.index > 0)
  if (replica.store.level < LEVEL_BASE) {
    replica.write({ kind: 'raiseLevel', to: LEVEL_BASE }, ({ ok }) =>
      ok ? prepareCluster(replica, config, log, done) : done(false),
    )
  } else if (isAuthSetUp()) {
    done(true)
  } else {
    const puts = putsToSecureCluster(records, { hash, sinceMs: 0 }, Date.now())
    replica.write({ kind: 'access', prevAuthIndex: records.index, puts }, ({ ok }) => {
      if (ok) log.info({}, 'authentication is enabled: root has a token, and guests have no rights')
      done(isAuthSetUp())
    })
  }
}
