/**
 * Looking for a seat until there is one: ask the others, decide, act, and again.
 *
 * Owns: that loop, what is on the disk before anybody hears of it, and what the log says meanwhile. It may be cut short anywhere: the
 * next start goes on. The world comes through ports, so the simulator runs it as it is. Leaves to `decide.ts` every decision.
 */
import type { Log } from '../../platform/logger.ts'
import type { Applicant } from './charter.ts'
import { applicantOf, decide, type Request, type Seated } from './decide.ts'
import { type Refusal, removed } from './refusals.ts'
import type { Answer, Application, SeatAnswer, Seeker } from './seeker.ts'

export interface SeekPorts {
  /** What each of these peer URLs says of itself. Never rejects. */
  look(urls: readonly string[]): Promise<readonly Answer[]>
  /** Never rejects. */
  request(request: Request): Promise<SeatAnswer>
  /** From now on others that look at this member see `applicant`, or nobody. */
  show(applicant: Applicant | undefined): Promise<void>
  pause(ms: number): Promise<void>
  /** One that was never made before, anywhere. */
  randomId(): string
  readonly log: Log
}

/** The others would give a seat to a member whose data are damaged. */
export interface Confirmed {
  readonly kind: 'confirmed'
}

/** Pauses between rounds, milliseconds: while something moves, while founders are missing, and otherwise. */
const STEP_MS = 25
const FOUNDING_MS = 250
const RETRY_MS = 1000
/** Founders start a moment apart. After so long the log says who is missing. Milliseconds. */
const FOUNDING_QUIET_MS = 3000
/** The same reasons are told again after so long. Milliseconds. */
const REPEAT_MS = 30_000

/**
 * Ends only with a seat or a refusal, however long that takes.
 *
 * @param keep puts an application on the disk, synced.
 */
export async function seek(
  seeker: Seeker,
  before: Application,
  keep: (application: Application) => Promise<void>,
  ports: SeekPorts,
): Promise<Seated | Confirmed | Refusal> {
  let application = before
  let kept: Application | undefined
  const save = async (next: Application): Promise<void> => {
    if (next !== kept) await keep(next)
    application = next
    kept = next
  }
  const waiting = new Waiting(ports)
  for (;;) {
    const answers = await ports.look(seeker.otherUrls)
    const decision = decide(seeker, application, answers, ports.randomId())
    if (decision.kind === 'refuse') return decision
    if (decision.kind === 'begin') return seeker.state === 'damaged' ? { kind: 'confirmed' } : decision

    await save(decision.kind === 'pledge' ? decision.application : application)
    if (decision.kind !== 'ask') {
      const applicant = applicantOf(seeker, application)
      await ports.show(applicant)
      if (decision.kind === 'pledge') continue
      if (applicant === undefined) await waiting.forSeat(decision.reasons)
      else await waiting.forFounders(decision.reasons, answers.filter((one) => 'applicant' in one).length)
      continue
    }

    const reasons: string[] = []
    for (const request of decision.requests) {
      const { kind, memberId } = request.wish
      if (kind === 'replace' && application.replaces !== memberId && isListed(request, answers)) {
        ports.log.warn({ member: memberId }, 'its data are gone: this member asks to rejoin the cluster')
        await save({ ...application, replaces: memberId })
      }
      const answer = await ask(request, ports)
      if (answer.kind === 'removed') return removed(request.url)
      if (answer.kind === 'done' && kind === 'confirm') return { kind: 'confirmed' }
      if (answer.kind !== 'notNow') break
      reasons.push(answer.reason)
    }
    if (reasons.length === decision.requests.length) await waiting.forSeat(reasons)
    else await ports.pause(STEP_MS)
  }
}

function isListed({ url, wish }: Request, answers: readonly Answer[]): boolean {
  return answers.some(
    (answer) =>
      answer.url === url && 'listing' in answer && answer.listing.members.some(({ id }) => id === wish.memberId),
  )
}

/** This process serves no cluster yet, so whoever does so at its URLs is another one, and must not be replaced. */
async function ask(request: Request, ports: SeekPorts): Promise<SeatAnswer> {
  const { kind, clusterId, peerUrls } = request.wish
  const twins = kind === 'claim' ? [] : await ports.look(peerUrls)
  if (twins.some((twin) => 'listing' in twin && twin.listing.clusterId === clusterId)) {
    return { kind: 'notNow', reason: 'another process runs as this member, at its peer URLs: stop one of the two' }
  }
  return ports.request(request)
}

/** Pauses, and says why whenever that is news. */
class Waiting {
  readonly #ports: SeekPorts
  #waitedMs = 0
  #told = { sentence: '', atMs: 0 }

  constructor(ports: SeekPorts) {
    this.#ports = ports
  }

  forSeat(reasons: readonly string[]): Promise<void> {
    this.#tell('this member waits to rejoin its cluster, and retries every second', reasons)
    return this.#pause(RETRY_MS)
  }

  /** @param present how many others wait too. */
  forFounders(reasons: readonly string[], present: number): Promise<void> {
    const isLong = this.#waitedMs >= FOUNDING_QUIET_MS
    if (isLong) this.#tell('this member is new, and waits until it can reach a majority of the cluster', reasons)
    return this.#pause(present > 0 && !isLong ? STEP_MS : FOUNDING_MS)
  }

  #tell(what: string, reasons: readonly string[]): void {
    const sentence = `${what}: ${[...new Set(reasons)].join('; ')}`
    if (sentence === this.#told.sentence && this.#waitedMs - this.#told.atMs < REPEAT_MS) return
    this.#told = { sentence, atMs: this.#waitedMs }
    this.#ports.log.warn({}, sentence)
  }

  #pause(ms: number): Promise<void> {
    this.#waitedMs += ms
    return this.#ports.pause(ms)
  }
}
