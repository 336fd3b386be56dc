/**
 * Finds rollouts that have stopped or are stuck, and groups with unhealthy or lost participants.
 *
 * A participant ("copy" in messages) is one instance in a rollout group. A cohort is the participants of a group that follow the same
 * paths.
 */
import { type Cohort, cohortsInListing, groupOf, ROLLOUTS_DIR } from '../rollout/records.ts'
import { NONE_HEALTHY, progressText, type RolloutStatus } from '../rollout/status.ts'
import { type ApiReader, keysTarget, ReadError } from './api-reader.ts'
import { groupOfService, groupsNamedIn } from './groups.ts'
import { type CheckFinding, formatRoughDuration, type LabelledItem, MINUTE_MS, pluralize, suggestStep } from './item.ts'
import { readServiceCounts, type ServiceCounts } from './services.ts'
import { readSinceGood, rolloutsOf, type SinceGood } from './since-good.ts'
import { checkWorkers } from './workers.ts'

/** Matches the timeout of `muster apply --wait`. */
const ROLLOUT_MS_MAX = 30 * MINUTE_MS
/** The most groups that are read individually for a user who may not list all groups. The rest are reported as unchecked. */
const OWN_GROUPS_MAX = 20
/** Further authors of a stopped rollout's changes are left to `muster rollout status`. */
const AUTHORS_MAX = 5

export interface RolloutScope {
  /** Check only this group. Default: all that the user may read. */
  readonly group?: string | undefined
  /** The services, if the caller knows them. Default: those in the member's metrics. */
  readonly services?: readonly Pick<ServiceCounts, 'name' | 'critical'>[]
  /** Called with each cohort that is read, also one that needs no attention. */
  readonly onCohort?: (cohort: Cohort) => void
}

type Findings = AsyncGenerator<CheckFinding<LabelledItem>>

export async function* checkRollouts(api: ApiReader, scope: RolloutScope = {}): Findings {
  if (scope.group !== undefined) return yield* checkDirectory(api, `${ROLLOUTS_DIR}/${scope.group}`, scope)
  const login = await api.currentLogin().catch((error: unknown) => {
    // etcd does not report the login, but it can hold rollouts.
    if (error instanceof ReadError && error.status === 404) return undefined
    throw error
  })
  const coversAll = (pattern: string): boolean =>
    pattern.endsWith('*') && `${ROLLOUTS_DIR}/`.startsWith(pattern.slice(0, -1))
  if (login === undefined || login.canReadAll || login.readPatterns.some(coversAll))
    return yield* checkDirectory(api, ROLLOUTS_DIR, scope)
  const groups = groupsNamedIn(login.readPatterns).slice(0, OWN_GROUPS_MAX)
  for (const group of groups) yield* checkDirectory(api, `${ROLLOUTS_DIR}/${group}`, scope)
  yield { unchecked: `${groups.length === 0 ? 'rollouts' : 'other rollouts'} (you may not read ${ROLLOUTS_DIR}/*)` }
}

async function* checkDirectory(api: ApiReader, directory: string, scope: RolloutScope): Findings {
  const listing = await api.getJson<{ node: object }>(`${keysTarget(directory)}/?recursive=true`, 404)
  const cohorts = cohortsInListing(listing?.node ?? {})
  for (const cohort of cohorts) scope.onCohort?.(cohort)
  // A failing check or a crash under `muster run` shows in its service and in its group. It is listed once, for the service.
  const services = scope.services ?? (await readServiceCounts(api).catch(() => []))
  const criticalByService = new Map(services.map(({ name, critical }) => [groupOfService(name), critical]))
  const rollouts = rolloutsOf(cohorts)
  const sinceGood = await readSinceGood(api, rollouts)
  const listed = new Set<string>()
  for (const [group, own] of Map.groupBy(rollouts, ({ status }) => status.group)) {
    // Report one item per group, because a rejected change stops all cohorts of the group.
    const [item] = [
      ...own.flatMap((rollout) => stoppedItem(rollout.status, sinceGood.get(rollout)) ?? []),
      ...own.flatMap(({ status }) => warningItem(status, Boolean(criticalByService.get(group)), api.nowMs) ?? []),
    ]
    if (item === undefined) continue
    listed.add(group)
    yield item
  }
  const workers = cohorts.filter((cohort) => !listed.has(groupOf(cohort)) && !criticalByService.has(groupOf(cohort)))
  try {
    yield* checkWorkers(api, directory, workers)
  } catch (error) {
    if (!(error instanceof ReadError)) throw error
    yield { unchecked: `past crashes of workers (${error.message})` }
  }
}

/** @param sinceGood Undefined if a full store has stopped the rollout. Neither a revert nor a retry would help then. */
function stoppedItem({ group, failure }: RolloutStatus, sinceGood: SinceGood | undefined): LabelledItem | undefined {
  if (failure === undefined) return undefined
  const steps = [suggestStep('See each copy and each change', 'rollout status', group)]
  if (sinceGood?.revert !== undefined)
    steps.push({ text: 'Take back all changes since the last good version', command: sinceGood.revert })
  if (sinceGood !== undefined) steps.push(suggestStep('If no change was at fault', 'rollout retry', group))
  const text = `The rollout of ${group} has stopped at ${failure.copy}: ${failure.reason}`
  return {
    topic: 'rollout',
    name: group,
    label: 'rollout stopped',
    severity: 'critical',
    text: sinceGood === undefined ? text : `${text}. ${sinceGoodText(sinceGood)}`,
    steps,
  }
}

function sinceGoodText({ changes, omitted, notice }: SinceGood): string {
  const authors = [...new Set(changes.map(({ author = 'an unknown author' }) => author))]
  const others = authors.length > AUTHORS_MAX || omitted > 0 ? ' and maybe others' : ''
  const count = `${pluralize(changes.length + omitted, 'change')} by ${authors.slice(0, AUTHORS_MAX).join(', ')}${others}`
  return `Since the last good version: ${[changes.length > 0 && count, notice].filter(Boolean).join('; ')}`
}

function warningItem(status: RolloutStatus, isReportedAsService: boolean, nowMs: number): LabelledItem | undefined {
  const { group, target, good: lastGood, copies: participants, warning } = status
  const steps = [suggestStep('See each copy', 'rollout status', group)]
  const item = (label: string, text: string): LabelledItem => ({
    topic: 'rollout',
    name: group,
    label,
    severity: 'warning',
    text,
    steps,
  })
  if (warning === NONE_HEALTHY || warning?.startsWith('waiting'))
    return item('rollout stuck', `The rollout of ${group} is stuck: ${progressText(status)}`)
  const ageMs = nowMs - Date.parse(target.change?.time ?? '')
  if (target.id !== lastGood.id && ageMs > ROLLOUT_MS_MAX)
    return item(
      'rollout stuck',
      `The rollout of ${group} is not done after ${formatRoughDuration(ageMs)}: ${progressText(status)}`,
    )
  const unhealthy = participants.filter(
    ({ state }) => state === 'failing' || (state === 'unhealthy' && !isReportedAsService),
  )
  const [first] = unhealthy
  return (
    first &&
    item(
      'unhealthy',
      `Group ${group} has unhealthy copies (${unhealthy.length} of ${participants.length}). ${first.name}: ${first.reason}`,
    )
  )
}
