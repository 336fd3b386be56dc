/** What a serving member keeps in line with its options: its peer URLs in the list, `--allow-downgrade`, and the alarms about its folder. */
import { every } from '../../platform/every.ts'
import { sameUrls } from '../../replica/admission/types.ts'
import type { Replica } from '../../replica/replica.ts'
import { firstReleaseOf, LEVEL_BASE } from '../../store/commands/feature-level.ts'
import { noteFounded } from '../config/member-folder.ts'
import { OPTIONS } from '../config/options.ts'
import type { MemberContext } from '../context.ts'
import { folderWatch } from '../health/folder-watch.ts'
import type { Fit } from '../start/folder-check.ts'
import { holdChange } from './downgrade-holds.ts'

const POLL_INTERVAL_MS = 1000

export class Upkeep {
  readonly #context: MemberContext
  readonly #replica: Replica
  readonly #fit: Fit
  #isWriting = false
  /** Only once: an operator may update the list before the member moves again. */
  #mayMove: boolean
  /** The last that the log knows of. The base level ends no way back, so it gets no line. */
  #level: number

  constructor(context: MemberContext, replica: Replica, fit: Fit) {
    this.#context = context
    this.#replica = replica
    this.#fit = fit
    // The listed URL of a split member is what gives it away.
    this.#mayMove = context.config.updatePeerUrls && fit === 'fits'
    this.#level = Math.max(replica.store.level, LEVEL_BASE)
  }

  /** Call when the member has caught up, before it serves. */
  async begin(): Promise<void> {
    const { config } = this.#context
    const watchFolder =
      config.folder === undefined ? undefined : folderWatch(config, this.#replica, this.#fit, await noteFounded(config))
    const poll = (): void => {
      watchFolder?.()
      this.#tellLevel()
      if (!this.#isWriting) void this.#write()
    }
    every(POLL_INTERVAL_MS, this.#context.stopping, poll)
    poll()
  }

  #tellLevel(): void {
    const { level } = this.#replica.store
    if (level <= this.#level) return
    const release = firstReleaseOf(level)
    this.#context.log.info(
      {},
      `the features of release ${release} are enabled: the cluster cannot be downgraded to an older one`,
    )
    this.#level = level
  }

  /** What fails is tried again at the next look. */
  async #write(): Promise<void> {
    const { config, clusterId, id, log } = this.#context
    const replica = this.#replica
    this.#isWriting = true
    const hold = holdChange(replica.store, config, clusterId, id)
    if (hold !== undefined && (await succeeds((done) => replica.write(hold, done)))) {
      log.info({}, `this member ${config.allowDowngrade ? 'now' : 'no longer'} keeps a downgrade possible`)
    }
    const peerUrls = config.initialAdvertisePeerUrls.map(({ href }) => href)
    const listed = replica.store.members.get(id)?.peerURLs ?? peerUrls
    this.#mayMove &&= !sameUrls(peerUrls, listed) && !sameUrls(peerUrls, [OPTIONS.initialAdvertisePeerUrls.fallback])
    if (this.#mayMove && (await succeeds((done) => replica.changeMembers({ kind: 'update', id, peerUrls }, done)))) {
      log.info({ from: listed, to: peerUrls }, 'the cluster now lists this member at its new peer URLs')
    }
    this.#isWriting = false
  }
}

function succeeds(request: (done: (answer: { readonly ok: boolean }) => void) => void): Promise<boolean> {
  return new Promise((resolve) => request(({ ok }) => resolve(ok)))
}
