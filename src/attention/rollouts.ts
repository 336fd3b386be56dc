/**
 * Finds rollouts that have stopped or are stuck, and groups with unhealthy participants.
 *
 * A participant ("copy" in messages) is one instance in a rollout group. A cohort is the participants of a group that follow the same
 * paths.
 */
import { failureIn } from '../rollout/failure.ts'
import { type Cohort, cohortsInListing, groupOf, ROLLOUTS_DIR } from '../rollout/records.ts'
import { NONE_HEALTHY, progressText, type RolloutStatus, statusesOf } from '../rollout/status.ts'
import type { ApiReader } from './api-reader.ts'
import { groupsNamedIn } from './groups.ts'
import { type AttentionItem, type CheckFinding, formatRoughDuration, MINUTE_MS, suggestStep } from './item.ts'
import { readServiceCounts } from './services.ts'

/** Matches the timeout of `muster apply --wait`. */
const ROLLOUT_MS_MAX = 30 * MINUTE_MS
/** The most groups that are read individually for a user who may not list all groups. The rest are reported as unchecked. */
const OWN_GROUPS_MAX = 20

export async function* checkRollouts(api: ApiReader): AsyncGenerator<CheckFinding> {
  const login = await api.currentLogin()
  const coversAll = (pattern: string): boolean =>
    pattern.endsWith('*') && `${ROLLOUTS_DIR}/`.startsWith(pattern.slice(0, -1))
  if (login === undefined || login.canReadAll || login.readPatterns.some(coversAll))
    return yield* checkDirectory(api, ROLLOUTS_DIR)
  const groups = groupsNamedIn(login.readPatterns).slice(0, OWN_GROUPS_MAX)
  for (const group of groups) yield* checkDirectory(api, `${ROLLOUTS_DIR}/${encodeURIComponent(group)}`)
  yield { unchecked: `${groups.length === 0 ? 'rollouts' : 'other rollouts'} (you may not read ${ROLLOUTS_DIR}/*)` }
}

async function* checkDirectory(api: ApiReader, directory: string): AsyncGenerator<AttentionItem> {
  const listing = await api.getJson<{ node: object }>(`/v2/keys${directory}/?recursive=true`, 404)
  // A failing check of `muster run` shows in its service and in its group. It is listed once, for the service.
  const services = await readServiceCounts(api).catch(() => [])
  const groupsWithFailingService = new Set(
    services.filter(({ critical }) => critical > 0).map(({ name }) => name.replaceAll('/', '.')),
  )
  for (const [group, cohorts] of Map.groupBy(cohortsInListing(listing?.node ?? {}), groupOf)) {
    const statuses = statusesOf(cohorts)
    // Report one item per group, because a rejected change stops all cohorts of the group.
    const [item] = [
      ...statuses.flatMap((status) => stoppedItem(status, cohorts) ?? []),
      ...statuses.flatMap((status) => warningItem(status, groupsWithFailingService.has(group), api.nowMs) ?? []),
    ]
    if (item !== undefined) yield item
  }
}

function stoppedItem({ group, failure, target }: RolloutStatus, cohorts: readonly Cohort[]): AttentionItem | undefined {
  if (failure === undefined) return undefined
  const steps = [suggestStep('See each copy', 'rollout status', group)]
  // No failure is recorded if a full store stopped the rollout. Neither command would help in that case.
  const rejection = cohorts.map(failureIn).find(Boolean)
  if (rejection !== undefined) {
    const { change, since } = rejection.version ?? target
    // `since` is set if this version also contains part of an earlier, unconfirmed change, which may be the one at fault.
    if (change !== undefined && since === undefined)
      steps.push(suggestStep('Take the change back', 'revert', `${change.index}`))
    steps.push(suggestStep('If the change was not at fault', 'rollout retry', group))
  }
  const text = `The rollout of ${group} has stopped at ${failure.copy}: ${failure.reason}`
  return { topic: 'rollout', name: group, severity: 'critical', text, steps }
}

function warningItem(status: RolloutStatus, isReportedAsService: boolean, nowMs: number): AttentionItem | undefined {
  const { group, target, good: lastGood, copies: participants, warning } = status
  const steps = [suggestStep('See each copy', 'rollout status', group)]
  const item = (text: string): AttentionItem => ({ topic: 'rollout', name: group, severity: 'warning', text, steps })
  if (warning === NONE_HEALTHY || warning?.startsWith('waiting'))
    return item(`The rollout of ${group} is stuck: ${progressText(status)}`)
  const ageMs = nowMs - Date.parse(target.change?.time ?? '')
  if (target.id !== lastGood.id && ageMs > ROLLOUT_MS_MAX)
    return item(`The rollout of ${group} is not done after ${formatRoughDuration(ageMs)}: ${progressText(status)}`)
  const unhealthy = participants.filter(
    ({ state }) => state === 'failing' || (state === 'unhealthy' && !isReportedAsService),
  )
  const [first] = unhealthy
  return (
    first &&
    item(
      `Group ${group} has unhealthy copies (${unhealthy.length} of ${participants.length}). ${first.name}: ${first.reason}`,
    )
  )
}
