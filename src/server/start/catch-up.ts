/**
 * Waits after a start until this member has applied every acknowledged write, and until it is a voter.
 *
 * Clients are served only after a linearizable read has succeeded, as in etcd. A member that served straight from its disk could return
 * older values than clients have already seen. Readiness also waits for the vote, since the quorum may depend on a joining member as soon
 * as it reports ready.
 */
import type { Log } from '../../platform/logger.ts'
import type { Replica } from '../../replica/replica.ts'

/** After this long without a quorum, the member logs what it is waiting for. */
export const QUORUM_WARNING_MS = 3000
/** The delay between attempts. An attempt itself waits for a leader as long as any request does. */
const RETRY_MS = 100

/** Calls `done` once this member is a voter. It cannot be cancelled, but does not keep the process alive. */
export function onceVoting(replica: Pick<Replica, 'id' | 'members'>, done: () => void): void {
  if (isVoter(replica)) done()
  else setTimeout(() => onceVoting(replica, done), RETRY_MS).unref()
}

/** Whether this member is a voter in the membership that it has applied. */
export function isVoter({ id, members }: Pick<Replica, 'id' | 'members'>): boolean {
  return members.membership.voters.includes(id)
}

/**
 * Calls `done` once the tree is up to date. After `cancel`, `done` is no longer called. If it was called already, `cancel` waits for its
 * result, so that shutdown sees all the ports that it opens.
 *
 * @param onNoQuorum is called once if there is still no quorum after some seconds.
 * @param prepare runs once the member has caught up, before `done`. It is retried until it succeeds.
 */
export function onceCaughtUp(
  replica: Replica,
  log: Log,
  done: () => unknown,
  onNoQuorum: () => void = () => {},
  prepare: (onPrepared: (isDone: boolean) => void) => void = (onPrepared) => onPrepared(true),
): { cancel(): Promise<void> } {
  let isFinished = false
  let doneResult: unknown
  const warningTimer = setTimeout(() => {
    log.warn({}, 'clients are not served yet: this member waits until it can reach a majority of the cluster')
    onNoQuorum()
  }, QUORUM_WARNING_MS)
  let retry: NodeJS.Timeout | undefined
  const end = (): void => {
    isFinished = true
    clearTimeout(warningTimer)
    clearTimeout(retry)
  }
  const onAttempt = (isDone: boolean): void => {
    if (isFinished) return
    if (isDone) {
      end()
      doneResult = done()
    } else retry = setTimeout(attempt, RETRY_MS)
  }
  const attempt = (): void => {
    replica.quorumRead((failure) => {
      if (isFinished || failure?.condition === 'MUSTER_STOPPED') return
      if (failure === undefined) prepare(onAttempt)
      else onAttempt(false)
    })
  }
  attempt()
  return {
    cancel: async () => {
      end()
      await Promise.allSettled([doneResult])
    },
  }
}
