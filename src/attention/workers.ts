/**
 * Finds workers whose copies crashed or vanished. A worker is a rollout group that is not a service, so only its reports show that it runs.
 */
import { serviceDirectory } from '../catalog/layouts/services.ts'
import { unlessDenied } from '../client/keys/past-events.ts'
import { type Cohort, groupOf, ROLLOUTS_DIR } from '../rollout/records.ts'
import type { ApiReader } from './api-reader.ts'
import { type CheckFinding, HOUR_MS, type LabelledItem, suggestStep } from './item.ts'
import { CRASH_LOOP_MIN, lossText, SERVICES_DIR, searchEach } from './losses.ts'
import { type CopyChange, lastLoss, readCopyChanges, unreplacedLosses } from './lost-copies.ts'

/** @param directory Where the cohorts were listed: the directory of all groups, or of one. */
export async function* checkWorkers(
  api: ApiReader,
  directory: string,
  cohorts: readonly Cohort[],
): AsyncGenerator<CheckFinding<LabelledItem>> {
  // The state expires a week after the last copy, and then the group counts as retired.
  const groups = Map.groupBy(
    cohorts.filter(({ state }) => state !== undefined),
    groupOf,
  )
  if (groups.size === 0) return
  const recent = Map.groupBy(await readCopyChanges(api, directory), ({ service }) => service)
  const candidates = [...groups]
    .map(([group, own]) => ({ group, isEmpty: own.every(({ reports }) => reports.size === 0), own: recent.get(group) }))
    .filter(({ group, isEmpty, own }) => (own === undefined ? isEmpty : workerItem(group, isEmpty, own, api.nowMs)))
    .sort((one, other) => Number(one.own === undefined) - Number(other.own === undefined))
  yield* searchEach(candidates, 'group', async ({ group, isEmpty, own }) => {
    const item = workerItem(group, isEmpty, own ?? (await readCopyChanges(api, `${ROLLOUTS_DIR}/${group}`)), api.nowMs)
    return item === undefined || (await wasService(api, group)) ? undefined : item
  })
}

function workerItem(
  group: string,
  isEmpty: boolean,
  changes: readonly CopyChange[],
  nowMs: number,
): LabelledItem | undefined {
  if (isEmpty) {
    const last = lastLoss(changes)
    const steps = [
      suggestStep('Read its log, start it again, and check', 'rollout status', group),
      suggestStep('If it is retired', 'rm --recursive', `${ROLLOUTS_DIR}/${group}`),
    ]
    const text = last && `Worker ${group} is down: no copy is left. ${lossText(last, nowMs)}`
    return text === undefined
      ? undefined
      : { topic: 'rollout', name: group, label: 'down', severity: 'critical', text, steps }
  }
  const warning = (label: string, what: string, last: CopyChange): LabelledItem => {
    const text = `Worker ${group} ${what} in the last hour. ${lossText(last, nowMs)}`
    const steps = [suggestStep("Read that copy's log, and see what runs now", 'rollout status', group)]
    return { topic: 'rollout', name: group, label, severity: 'warning', text, steps }
  }
  const isRecent = ({ atMs }: CopyChange): boolean => nowMs - atMs < HOUR_MS
  const crashes = changes.filter((change) => change.kind === 'crashed' && isRecent(change))
  if (crashes[0] && crashes.length >= CRASH_LOOP_MIN)
    return warning('crash loop', `has crashed at least ${crashes.length} times`, crashes[0])
  const lost = unreplacedLosses(changes).filter(isRecent)
  return (
    lost[0] &&
    warning(`${lost.length} lost`, `has lost ${lost.length === 1 ? '1 copy' : `${lost.length} copies`}`, lost[0])
  )
}

/** A dead service that the operator has removed must not come back as a worker. Its group has a dot for each slash of its name. */
async function wasService(api: ApiReader, group: string): Promise<boolean> {
  for (const name of new Set([group, group.replaceAll('.', '/')])) {
    const directory = serviceDirectory(SERVICES_DIR, name)
    const [last] = (await unlessDenied(api.history(directory, { limit: 1 })))?.events ?? []
    if (last !== undefined) return true
  }
  return false
}
