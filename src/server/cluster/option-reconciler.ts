/**
 * Keeps cluster state in line with a serving member's options: its peer URLs in the member list, `--allow-downgrade`, and the alarms about
 * its folder (the options and certificates that `muster init` wrote).
 */
import { runEvery } from '../../platform/every.ts'
import { sameUrls } from '../../replica/admission/types.ts'
import type { Replica } from '../../replica/replica.ts'
import { firstReleaseOf, LEVEL_BASE } from '../../store/commands/feature-level.ts'
import { markBootstrapped } from '../config/member-folder.ts'
import { OPTIONS } from '../config/options.ts'
import type { MemberContext } from '../context.ts'
import { createFolderCheck } from '../health/folder-watch.ts'
import type { FolderMatch } from '../start/folder-check.ts'
import { downgradeHoldCommand } from './downgrade-holds.ts'

const POLL_INTERVAL_MS = 1000

export class OptionReconciler {
  readonly #context: MemberContext
  readonly #replica: Replica
  readonly #folderMatch: FolderMatch
  #isWriting = false
  /** The URLs are updated only once, since an operator may change the list before the member moves again. */
  #mayUpdatePeerUrls: boolean
  /** The last feature level that was logged. The base level does not rule out a downgrade, so it is not logged. */
  #loggedLevel: number

  constructor(context: MemberContext, replica: Replica, folderMatch: FolderMatch) {
    this.#context = context
    this.#replica = replica
    this.#folderMatch = folderMatch
    // Do not update a member whose data belong to another cluster than its folder: the listed URL is how that is detected.
    this.#mayUpdatePeerUrls = context.config.updatePeerUrls && folderMatch === 'matches'
    this.#loggedLevel = Math.max(replica.store.level, LEVEL_BASE)
  }

  /** Call when the member has caught up, before it serves. */
  async start(): Promise<void> {
    const { config } = this.#context
    const checkFolder =
      config.folder === undefined
        ? undefined
        : createFolderCheck(config, this.#replica, this.#folderMatch, await markBootstrapped(config))
    const poll = (): void => {
      checkFolder?.()
      this.#logLevelChange()
      if (!this.#isWriting) void this.#reconcile()
    }
    runEvery(POLL_INTERVAL_MS, this.#context.stopping, poll)
    poll()
  }

  #logLevelChange(): void {
    const { level } = this.#replica.store
    if (level <= this.#loggedLevel) return
    const release = firstReleaseOf(level)
    this.#context.log.info(
      {},
      `the features of release ${release} are enabled: the cluster cannot be downgraded to an older one`,
    )
    this.#loggedLevel = level
  }

  /** A failed write is retried at the next poll. */
  async #reconcile(): Promise<void> {
    const { config, clusterId, id, log } = this.#context
    const replica = this.#replica
    this.#isWriting = true
    const downgradeCommand = downgradeHoldCommand(replica.store, config, clusterId, id)
    if (downgradeCommand !== undefined && (await succeeds((done) => replica.write(downgradeCommand, done)))) {
      log.info({}, `this member ${config.allowDowngrade ? 'now' : 'no longer'} keeps a downgrade possible`)
    }
    const peerUrls = config.initialAdvertisePeerUrls.map(({ href }) => href)
    const listedUrls = replica.store.members.get(id)?.peerURLs ?? peerUrls
    this.#mayUpdatePeerUrls &&=
      !sameUrls(peerUrls, listedUrls) && !sameUrls(peerUrls, [OPTIONS.initialAdvertisePeerUrls.defaultValue])
    if (
      this.#mayUpdatePeerUrls &&
      (await succeeds((done) => replica.changeMembers({ kind: 'update', id, peerUrls }, done)))
    ) {
      log.info({ from: listedUrls, to: peerUrls }, 'the cluster now lists this member at its new peer URLs')
    }
    this.#isWriting = false
  }
}

function succeeds(request: (done: (result: { readonly ok: boolean }) => void) => void): Promise<boolean> {
  return new Promise((resolve) => request(({ ok }) => resolve(ok)))
}
