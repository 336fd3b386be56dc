/** Rollouts that have stopped or cannot go on, and groups whose copies do not work. */
import { failureIn } from '../rollout/decide.ts'
import { type Cohort, cohortsInListing, groupOf, ROLLOUTS_DIR } from '../rollout/records.ts'
import { NONE_HEALTHY, progressText, type RolloutStatus, statusesOf } from '../rollout/status.ts'
import { groupsNamedIn } from './groups.ts'
import { type Finding, type Item, MINUTE_MS, spanText, step } from './item.ts'
import { readCounts } from './services.ts'
import type { Source } from './source.ts'

/** `muster apply --wait` gives up after the same time. */
const ROLLING_MS_MAX = 30 * MINUTE_MS
/** Groups that are read one by one, for a user who may not read all. The rest is unchecked. */
const OWN_GROUPS_MAX = 20

export async function* checkRollouts(source: Source): AsyncGenerator<Finding> {
  const login = await source.login()
  const coversAll = (pattern: string): boolean =>
    pattern.endsWith('*') && `${ROLLOUTS_DIR}/`.startsWith(pattern.slice(0, -1))
  if (login === undefined || login.seesAll || login.readPatterns.some(coversAll))
    return yield* checkBelow(source, ROLLOUTS_DIR)
  const groups = groupsNamedIn(login.readPatterns).slice(0, OWN_GROUPS_MAX)
  for (const group of groups) yield* checkBelow(source, `${ROLLOUTS_DIR}/${encodeURIComponent(group)}`)
  yield { unchecked: `${groups.length === 0 ? 'rollouts' : 'other rollouts'} (you may not read ${ROLLOUTS_DIR}/*)` }
}

async function* checkBelow(source: Source, directory: string): AsyncGenerator<Item> {
  const listing = await source.json<{ node: object }>(`/v2/keys${directory}/?recursive=true`, 404)
  // A failing check of `muster run` shows in its service and in its group. It is listed once, for the service.
  const services = await readCounts(source).catch(() => [])
  const listed = new Set(services.filter(({ critical }) => critical > 0).map(({ name }) => name.replaceAll('/', '.')))
  for (const [group, lanes] of Map.groupBy(cohortsInListing(listing?.node ?? {}), groupOf)) {
    const statuses = statusesOf(lanes)
    // One item for a group: a refusal stops all its lanes.
    const [item] = [
      ...statuses.flatMap((status) => stopped(status, lanes) ?? []),
      ...statuses.flatMap((status) => troubled(status, listed.has(group), source.nowMs) ?? []),
    ]
    if (item !== undefined) yield item
  }
}

function stopped({ group, failure, target }: RolloutStatus, lanes: readonly Cohort[]): Item | undefined {
  if (failure === undefined) return undefined
  const steps = [step('See each copy', 'rollout status', group)]
  // There is none if a full store has stopped it, and then neither command would help.
  const refusal = lanes.map(failureIn).find(Boolean)
  if (refusal !== undefined) {
    const { change, since } = refusal.version ?? target
    // With `since`, the fault may lie in an earlier change than this one.
    if (change !== undefined && since === undefined)
      steps.push(step('Take the change back', 'revert', `${change.index}`))
    steps.push(step('If the change was not at fault', 'rollout retry', group))
  }
  const text = `The rollout of ${group} has stopped at ${failure.copy}: ${failure.reason}`
  return { topic: 'rollout', name: group, severity: 'critical', text, steps }
}

function troubled(status: RolloutStatus, isHealthListed: boolean, nowMs: number): Item | undefined {
  const { group, target, good, copies, warning } = status
  const steps = [step('See each copy', 'rollout status', group)]
  const item = (text: string): Item => ({ topic: 'rollout', name: group, severity: 'warning', text, steps })
  if (warning === NONE_HEALTHY || warning?.startsWith('waiting'))
    return item(`The rollout of ${group} is stuck: ${progressText(status)}`)
  const ageMs = nowMs - Date.parse(target.change?.time ?? '')
  if (target.id !== good.id && ageMs > ROLLING_MS_MAX)
    return item(`The rollout of ${group} is not done after ${spanText(ageMs)}: ${progressText(status)}`)
  const sick = copies.filter(({ state }) => state === 'failing' || (state === 'unhealthy' && !isHealthListed))
  const [first] = sick
  return (
    first &&
    item(`Group ${group} has unhealthy copies (${sick.length} of ${copies.length}). ${first.name}: ${first.reason}`)
  )
}
