/**
 * A hook that gives the services and workers, each with the items that `muster status` lists for it. `src/attention/` decides those, and
 * no bound on their number applies here. A worker is a rollout group that is not a service.
 */

import { useMemo } from 'preact/hooks'
import { type ApiReader, TIMEOUT_MS } from '../../../src/attention/api-reader.ts'
import { groupOfService } from '../../../src/attention/groups.ts'
import type { LabelledItem } from '../../../src/attention/item.ts'
import { SERVICES_DIR } from '../../../src/attention/losses.ts'
import { checkRollouts } from '../../../src/attention/rollouts.ts'
import { judgeService } from '../../../src/attention/services.ts'
import { serviceDirectory } from '../../../src/catalog/layouts/services.ts'
import { type Cohort, groupOf } from '../../../src/rollout/records.ts'
import { readerOf } from '../../api/http.ts'
import { useAbortable } from '../../parts/hooks.ts'
import { useWatchStatus } from '../../parts/stale.tsx'
import { usePoll } from '../../parts/use-poll.ts'
import { cluster, loginVersion } from '../../state.ts'
import { attentionPauseMs } from '../cluster/attention.tsx'
import { type ServiceView, STATES_WORST_FIRST } from './registry.ts'
import { RegistrySync } from './registry-sync.ts'

export interface ServiceEntry extends ServiceView {
  readonly isWorker: boolean
  /** The number of copies that run in its rollout group. */
  readonly copies: number
  /** The service's own item comes before that of its group. */
  readonly items: readonly LabelledItem[]
}

/** The rollout groups, by name. */
interface Groups {
  readonly copies: ReadonlyMap<string, number>
  readonly items: ReadonlyMap<string, LabelledItem>
  readonly unchecked: readonly string[]
}

const NO_GROUPS: Groups = { copies: new Map(), items: new Map(), unchecked: [] }

/** @param name The only service to read. @returns `entries` worst first, and then by name. */
export function useServices(directory: string, name?: string) {
  const path = name === undefined ? directory : serviceDirectory(directory, name)
  const sync = useMemo(() => new RegistrySync(cluster.value, directory, path), [path])
  useAbortable(
    (signal) => {
      void sync.run(signal)
    },
    [sync, loginVersion.value],
  )
  useWatchStatus(sync.isConnected)
  sync.version.value
  // A group can be told from a worker only once the services are known.
  const readsGroups = directory === SERVICES_DIR && sync.loaded !== undefined
  const { value: groups = NO_GROUPS, problem } = usePoll(
    async (target, signal) =>
      readsGroups ? readGroups(readerOf(target, signal), sync, name && groupOfService(name)) : NO_GROUPS,
    { msMax: TIMEOUT_MS, pauseMs: attentionPauseMs, inputs: [sync, readsGroups] },
  )
  const entries = useMemo(() => entriesOf(sync, groups), [sync.loaded, sync.version.value, groups])
  return {
    sync,
    entries,
    unchecked: problem === undefined ? groups.unchecked : [`rollouts and workers (${problem.replace(/\.$/, '')})`],
  }
}

async function readGroups(api: ApiReader, sync: RegistrySync, group: string | undefined): Promise<Groups> {
  const services =
    sync.loaded?.registry.services.map(({ name, counts }) => ({ name, critical: counts.critical ?? 0 })) ?? []
  const found = { copies: new Map<string, number>(), items: new Map<string, LabelledItem>(), unchecked: [] as string[] }
  const onCohort = (cohort: Cohort): void => {
    const count = (found.copies.get(groupOf(cohort)) ?? 0) + cohort.reports.size
    if (count > 0) found.copies.set(groupOf(cohort), count)
  }
  for await (const finding of checkRollouts(api, { group, services, onCohort })) {
    if ('unchecked' in finding) found.unchecked.push(finding.unchecked)
    else found.items.set(finding.name, finding)
  }
  return found
}

function entriesOf({ loaded }: RegistrySync, { copies, items }: Groups): readonly ServiceEntry[] {
  if (loaded === undefined) return []
  const nowMs = Date.now()
  const workers = new Set([...copies.keys(), ...items.keys()])
  const entryOf = (view: ServiceView, isWorker: boolean, own?: LabelledItem): ServiceEntry => {
    const group = groupOfService(view.name)
    workers.delete(group)
    return {
      ...view,
      isWorker,
      copies: copies.get(group) ?? 0,
      items: [own, items.get(group)].flatMap((item) => item ?? []),
    }
  }
  const entries = loaded.registry.services.map((service) => {
    // Members do not count an instance of which only a drain key is left.
    const instances = service.instances.filter(({ address }) => address !== '')
    return entryOf(service, false, judgeService({ ...service, instances }, nowMs))
  })
  for (const name of workers) entries.push(entryOf({ name, instances: [], counts: {} }, true))
  return entries.sort((one, other) => rankOf(one) - rankOf(other) || (one.name < other.name ? -1 : 1))
}

/** An outage comes first, and a service that was stopped on purpose last. */
function rankOf({ items, instances: [worst], copies }: ServiceEntry): number {
  if (items.some(({ label }) => label.endsWith('down'))) return -3
  if (items.length > 0) return items.some(({ severity }) => severity === 'critical') ? -2 : -1
  return worst === undefined && copies === 0
    ? STATES_WORST_FIRST.length
    : STATES_WORST_FIRST.indexOf(worst?.state ?? 'passing')
}
