/** Finds overdue maintenance that raises no alarm: an unfinished CA replacement, and backups that have stopped. */

import type { ApiReader } from './api-reader.ts'
import { type CheckFinding, formatRoughDuration, HOUR_MS, suggestStep } from './item.ts'

/** As in the alert MusterNoBackup. */
const BACKUP_AGE_MS_MAX = 26 * HOUR_MS

export async function* checkCluster(api: ApiReader): AsyncGenerator<CheckFinding> {
  const warning = { topic: 'cluster', severity: 'warning' } as const
  const cas = await api.metric('muster_ca_in_use')
  const unusedCa = cas.find(({ value }) => value === 0)
  if (unusedCa !== undefined) {
    // `--replace-ca trust` appends the new CA.
    const newestCa = cas.findLast(({ labels }) => labels['side'] === unusedCa.labels['side'])
    const command = `init --replace-ca ${newestCa?.value === 0 ? 'sign' : 'finish'}`
    const text = 'A replacement of the CAs looks unfinished: members trust a CA that they do not use'
    yield {
      ...warning,
      name: 'ca',
      text,
      steps: [suggestStep('Once all members and clients have the new files', command)],
    }
  }
  const [lastSnapshot] = await api.metric('muster_last_snapshot_timestamp_seconds')
  // A cluster that never had a snapshot may be a test installation, or be backed up in another way.
  const ageMs = lastSnapshot?.value ? api.nowMs - lastSnapshot.value * 1000 : 0
  if (ageMs > BACKUP_AGE_MS_MAX) {
    const steps = [suggestStep('Check the backup job, and save one now', 'snapshot save backup.snap')]
    yield { ...warning, name: 'backup', text: `The last snapshot was saved ${formatRoughDuration(ageMs)} ago`, steps }
  }
}
