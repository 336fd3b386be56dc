/** Finds overdue maintenance that raises no alarm: an unfinished CA replacement, and backups that have stopped. */

import type { ApiReader } from './api-reader.ts'
import { type CheckFinding, formatRoughDuration, HOUR_MS, step } from './item.ts'

/** As in the alert MusterNoBackup. */
const BACKUP_AGE_MS_MAX = 26 * HOUR_MS

export async function* checkCluster(api: ApiReader): AsyncGenerator<CheckFinding> {
  const warning = { topic: 'cluster', severity: 'warning' } as const
  const cas = await api.metric('muster_ca_in_use')
  const unused = cas.find(({ value }) => value === 0)
  if (unused !== undefined) {
    // `--replace-ca trust` appends the new CA.
    const newest = cas.findLast(({ labels }) => labels['side'] === unused.labels['side'])
    const command = `init --replace-ca ${newest?.value === 0 ? 'sign' : 'finish'}`
    const text = 'A replacement of the CAs looks unfinished: members trust a CA that they do not use'
    yield { ...warning, name: 'ca', text, steps: [step('Once all members and clients have the new files', command)] }
  }
  const [saved] = await api.metric('muster_last_snapshot_timestamp_seconds')
  // A cluster that never had a snapshot may be a trial, or be backed up in another way.
  const ageMs = saved?.value ? api.nowMs - saved.value * 1000 : 0
  if (ageMs > BACKUP_AGE_MS_MAX) {
    const steps = [step('Check the backup job, and save one now', 'snapshot save backup.snap')]
    yield { ...warning, name: 'backup', text: `The last snapshot was saved ${formatRoughDuration(ageMs)} ago`, steps }
  }
}
