/** Finds rollouts that have stopped or are stuck, and groups with unhealthy participants. */
import { failureIn } from '../rollout/decide.ts'
import { type Cohort, cohortsInListing, groupOf, ROLLOUTS_DIR } from '../rollout/records.ts'
import { NONE_HEALTHY, progressText, type RolloutStatus, statusesOf } from '../rollout/status.ts'
import type { ApiReader } from './api-reader.ts'
import { groupsNamedIn } from './groups.ts'
import { type AttentionItem, type CheckFinding, formatRoughDuration, MINUTE_MS, step } from './item.ts'
import { readCounts } from './services.ts'

/** Matches the timeout of `muster apply --wait`. */
const ROLLING_MS_MAX = 30 * MINUTE_MS
/** The most groups that are read individually for a user who may not list all groups. The rest are reported as unchecked. */
const OWN_GROUPS_MAX = 20

export async function* checkRollouts(api: ApiReader): AsyncGenerator<CheckFinding> {
  const login = await api.login()
  const coversAll = (pattern: string): boolean =>
    pattern.endsWith('*') && `${ROLLOUTS_DIR}/`.startsWith(pattern.slice(0, -1))
  if (login === undefined || login.canReadAll || login.readPatterns.some(coversAll))
    return yield* checkDirectory(api, ROLLOUTS_DIR)
  const groups = groupsNamedIn(login.readPatterns).slice(0, OWN_GROUPS_MAX)
  for (const group of groups) yield* checkDirectory(api, `${ROLLOUTS_DIR}/${encodeURIComponent(group)}`)
  yield { unchecked: `${groups.length === 0 ? 'rollouts' : 'other rollouts'} (you may not read ${ROLLOUTS_DIR}/*)` }
}

async function* checkDirectory(api: ApiReader, directory: string): AsyncGenerator<AttentionItem> {
  const listing = await api.json<{ node: object }>(`/v2/keys${directory}/?recursive=true`, 404)
  // A failing check of `muster run` shows in its service and in its group. It is listed once, for the service.
  const services = await readCounts(api).catch(() => [])
  const listed = new Set(services.filter(({ critical }) => critical > 0).map(({ name }) => name.replaceAll('/', '.')))
  for (const [group, lanes] of Map.groupBy(cohortsInListing(listing?.node ?? {}), groupOf)) {
    const statuses = statusesOf(lanes)
    // Report one item per group, because a rejected change stops all cohorts of the group.
    const [item] = [
      ...statuses.flatMap((status) => stoppedItem(status, lanes) ?? []),
      ...statuses.flatMap((status) => warningItem(status, listed.has(group), api.nowMs) ?? []),
    ]
    if (item !== undefined) yield item
  }
}

function stoppedItem({ group, failure, target }: RolloutStatus, lanes: readonly Cohort[]): AttentionItem | undefined {
  if (failure === undefined) return undefined
  const steps = [step('See each copy', 'rollout status', group)]
  // No failure is recorded if a full store stopped the rollout. Neither command would help in that case.
  const refusal = lanes.map(failureIn).find(Boolean)
  if (refusal !== undefined) {
    const { change, since } = refusal.version ?? target
    // If `since` is set, an earlier change than this one may be at fault.
    if (change !== undefined && since === undefined)
      steps.push(step('Take the change back', 'revert', `${change.index}`))
    steps.push(step('If the change was not at fault', 'rollout retry', group))
  }
  const text = `The rollout of ${group} has stopped at ${failure.copy}: ${failure.reason}`
  return { topic: 'rollout', name: group, severity: 'critical', text, steps }
}

function warningItem(status: RolloutStatus, isHealthListed: boolean, nowMs: number): AttentionItem | undefined {
  const { group, target, good, copies, warning } = status
  const steps = [step('See each copy', 'rollout status', group)]
  const item = (text: string): AttentionItem => ({ topic: 'rollout', name: group, severity: 'warning', text, steps })
  if (warning === NONE_HEALTHY || warning?.startsWith('waiting'))
    return item(`The rollout of ${group} is stuck: ${progressText(status)}`)
  const ageMs = nowMs - Date.parse(target.change?.time ?? '')
  if (target.id !== good.id && ageMs > ROLLING_MS_MAX)
    return item(`The rollout of ${group} is not done after ${formatRoughDuration(ageMs)}: ${progressText(status)}`)
  const unhealthy = copies.filter(({ state }) => state === 'failing' || (state === 'unhealthy' && !isHealthListed))
  const [first] = unhealthy
  return (
    first &&
    item(
      `Group ${group} has unhealthy copies (${unhealthy.length} of ${copies.length}). ${first.name}: ${first.reason}`,
    )
  )
}
