/**
 * The loop that gets a member id bound to this data directory: probe the peers, decide (`decide.ts`), act and repeat.
 *
 * Progress is saved to disk before any peer can see it, so the next start can resume after an interruption at any point. All I/O goes
 * through `JoinLoopPorts`, so the simulator runs the same code. A probe result with `applicant` comes from a member that also waits to
 * bootstrap.
 */
import type { Log } from '../../platform/logger.ts'
import type { BootstrapStatus } from './bootstrap-config.ts'
import { type AddressedJoinRequest, bootstrapStatusOf, decideAdmission, type MemberBinding } from './decide.ts'
import { type AdmissionRejection, memberRemovedRejection } from './rejections.ts'
import type { JoiningMember, JoinProgress, JoinResponse, PeerProbeResult } from './types.ts'

export interface JoinLoopPorts {
  /** Fetches the status of each of these peer URLs. Never rejects. */
  probe(urls: readonly string[]): Promise<readonly PeerProbeResult[]>
  /** Sends a join request. Never rejects. */
  sendJoinRequest(sendJoinRequest: AddressedJoinRequest): Promise<JoinResponse>
  /** Sets the bootstrap status that peers get when they probe this member. Undefined withdraws it. */
  publishStatus(status: BootstrapStatus | undefined): Promise<void>
  sleep(ms: number): Promise<void>
  monotonicMs(): number
  /** Returns a globally unique id. */
  randomId(): string
  readonly log: Log
}

/** The cluster would let this member, whose data are damaged, rejoin. */
export interface RejoinConfirmed {
  readonly kind: 'confirmed'
}

/** Pauses between rounds: while there is progress, while initial members are missing, and otherwise. */
const STEP_MS = 25
const BOOTSTRAP_POLL_MS = 250
const RETRY_MS = 1000
/** Initial members start at slightly different times, so missing ones are logged only after this long. */
const BOOTSTRAP_QUIET_MS = 3000
/** Unchanged reasons are logged again after this long. */
const LOG_REPEAT_MS = 30_000

/**
 * Runs until the member is admitted or rejected, however long that takes.
 *
 * @param persist Writes the progress to disk and syncs it.
 */
export async function runJoinLoop(
  joiner: JoiningMember,
  initial: JoinProgress,
  persist: (progress: JoinProgress) => Promise<void>,
  ports: JoinLoopPorts,
): Promise<MemberBinding | RejoinConfirmed | AdmissionRejection> {
  let progress = initial
  let persisted: JoinProgress | undefined
  const save = async (next: JoinProgress): Promise<void> => {
    if (next !== persisted) await persist(next)
    progress = next
    persisted = next
  }
  const backoff = new JoinBackoff(ports, joiner.mayRejoin)
  for (;;) {
    const probes = await ports.probe(joiner.otherUrls)
    const decision = decideAdmission(joiner, progress, probes, ports.randomId())
    if (decision.kind === 'rejected') return decision
    if (decision.kind === 'bound') return joiner.state === 'damaged' ? { kind: 'confirmed' } : decision

    await save(decision.kind === 'saveProgress' ? decision.progress : progress)
    if (decision.kind !== 'sendRequests') {
      const status = bootstrapStatusOf(joiner, progress)
      await ports.publishStatus(status)
      if (decision.kind === 'saveProgress') continue
      if (status === undefined) await backoff.waitToRejoin(decision.reasons)
      else
        await backoff.waitForInitialMembers(decision.reasons, probes.filter((result) => 'applicant' in result).length)
      continue
    }

    const reasons: string[] = []
    for (const request of decision.requests) {
      const { kind, memberId } = request.joinRequest
      if (kind === 'replace' && progress.replaces !== memberId && isListed(request, probes)) {
        ports.log.warn({ member: memberId }, 'its data are gone: this member asks to rejoin the cluster')
        await save({ ...progress, replaces: memberId })
      }
      const result = await sendUnlessDuplicate(request, ports)
      if (result.kind === 'removed') return memberRemovedRejection(request.url)
      if (result.kind === 'done' && kind === 'confirm') return { kind: 'confirmed' }
      if (result.kind !== 'retryLater') break
      reasons.push(result.reason)
    }
    if (reasons.length === decision.requests.length) await backoff.waitToRejoin(reasons)
    else await ports.sleep(STEP_MS)
  }
}

function isListed({ url, joinRequest }: AddressedJoinRequest, probes: readonly PeerProbeResult[]): boolean {
  return probes.some(
    (result) =>
      result.url === url && 'listing' in result && result.listing.members.some(({ id }) => id === joinRequest.memberId),
  )
}

/** This process serves no cluster yet. So if its peer URLs respond as a member, another process runs there, and must not be replaced. */
async function sendUnlessDuplicate(request: AddressedJoinRequest, ports: JoinLoopPorts): Promise<JoinResponse> {
  const { kind, clusterId, peerUrls } = request.joinRequest
  const ownUrlProbes = kind === 'claim' ? [] : await ports.probe(peerUrls)
  if (ownUrlProbes.some((probe) => 'listing' in probe && probe.listing.clusterId === clusterId)) {
    return { kind: 'retryLater', reason: 'another process runs as this member, at its peer URLs: stop one of the two' }
  }
  return ports.sendJoinRequest(request)
}

/** Pauses between rounds, and logs the reasons when they change. */
class JoinBackoff {
  readonly #ports: JoinLoopPorts
  readonly #bootstrapSummary: string
  readonly #beganMs: number
  #lastLogged = { sentence: '', atMs: 0 }

  constructor(ports: JoinLoopPorts, mayRejoin: boolean) {
    this.#ports = ports
    this.#beganMs = ports.monotonicMs()
    this.#bootstrapSummary = mayRejoin
      ? 'this member has no data. With --damaged-data=rejoin, it founds a cluster only once all initial members have answered'
      : 'this member is new, and waits until it can reach a majority of the cluster'
  }

  /** By the clock, since a probe of a vanished peer takes far longer than the pause after it. */
  get #waitedMs(): number {
    return this.#ports.monotonicMs() - this.#beganMs
  }

  waitToRejoin(reasons: readonly string[]): Promise<void> {
    this.#logReasons('this member waits to rejoin its cluster, and retries every second', reasons)
    return this.#ports.sleep(RETRY_MS)
  }

  /** @param waitingCount How many other initial members are waiting too. */
  waitForInitialMembers(reasons: readonly string[], waitingCount: number): Promise<void> {
    const hasWaitedLong = this.#waitedMs >= BOOTSTRAP_QUIET_MS
    if (hasWaitedLong) this.#logReasons(this.#bootstrapSummary, reasons)
    return this.#ports.sleep(waitingCount > 0 && !hasWaitedLong ? STEP_MS : BOOTSTRAP_POLL_MS)
  }

  #logReasons(summary: string, reasons: readonly string[]): void {
    const sentence = `${summary}: ${[...new Set(reasons)].join('; ')}`
    if (sentence === this.#lastLogged.sentence && this.#waitedMs - this.#lastLogged.atMs < LOG_REPEAT_MS) return
    this.#lastLogged = { sentence, atMs: this.#waitedMs }
    this.#ports.log.warn({}, sentence)
  }
}
