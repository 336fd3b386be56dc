/**
 * The cards of some rollouts, worst first. It reads the history for all that have stopped in one loop, because a member runs only a few
 * searches at a time.
 */

import { useSignal } from '@preact/signals'
import { useEffect, useState } from 'preact/hooks'
import { TIMEOUT_MS } from '../../../src/attention/api-reader.ts'
import { type Rollout, readSinceGood, type SinceGood } from '../../../src/attention/since-good.ts'
import { conditionOf } from '../../../src/rollout/status.ts'
import { readerOf } from '../../api/http.ts'
import { describeError } from '../../api/messages.ts'
import { pollWhileVisible } from '../../api/polling.ts'
import { useAbortable } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { cluster, loginVersion } from '../../state.ts'
import { RevertDialog } from '../keys/revert-dialog.tsx'
import { CONDITION_TONES, type Difference, GroupCard } from './group.tsx'
import { planTakeBack } from './take-back.ts'

/** A search costs the member more than a listing. A new version is looked up at once, so this mostly repeats a read that has failed. */
const pauseMs = (tookMs: number): number => Math.max(10_000, 20 * tookMs)
/** Each difference takes searches of its own. Further stopped rollouts show theirs only in the dialog. */
const DIFFERENCES_MAX = 10

export function RolloutCards({ rollouts }: { readonly rollouts: readonly Rollout[] }) {
  const sinceGoodById = useSignal<ReadonlyMap<string, SinceGood>>(new Map())
  const differenceById = useSignal<ReadonlyMap<string, Difference>>(new Map())
  const [report, setReport] = useState('')
  const [openScopeId, setOpenScopeId] = useState('')
  const currentCluster = cluster.value
  const refused = rollouts.filter((rollout) => rollout.refused !== undefined)
  useAbortable(
    (signal) => {
      const poll = async (): Promise<void> => {
        const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)])
        const found = [...(await readSinceGood(readerOf(currentCluster, deadline), refused))]
        if (signal.aborted) return
        sinceGoodById.value = new Map(found.map(([rollout, sinceGood]) => [idOf(rollout), sinceGood]))
        const differences = new Map<string, Difference>()
        for (const [rollout, { revert }] of found.slice(0, DIFFERENCES_MAX)) {
          if (rollout.refused === undefined || revert === undefined) continue
          const difference = await planTakeBack(currentCluster, rollout.refused, setReport).catch(describeError)
          if (signal.aborted) return
          differences.set(idOf(rollout), difference)
        }
        differenceById.value = differences
      }
      if (refused.length > 0) void pollWhileVisible(signal, poll, pauseMs)
    },
    [currentCluster, loginVersion.value, refused.map(idOf).join(), report],
  )
  // The dialog closes if the rollout resumes meanwhile, because the last good version may then be a newer one.
  const { status, refused: scope } = refused.find((rollout) => scopeIdOf(rollout) === openScopeId) ?? {}
  useEffect(() => (scope === undefined ? setOpenScopeId('') : undefined), [scope === undefined])
  const rankOf = (rollout: Rollout): number => Object.keys(CONDITION_TONES).indexOf(conditionOf(rollout.status))
  return (
    <>
      {report !== '' && <Notice kind="good">{report}</Notice>}
      {rollouts
        .toSorted((a, b) => rankOf(a) - rankOf(b))
        .map((rollout) => (
          <GroupCard
            key={`${rollout.status.group} ${rollout.status.paths}`}
            rollout={rollout}
            sinceGood={sinceGoodById.value.get(idOf(rollout))}
            difference={differenceById.value.get(idOf(rollout))}
            onTakeBack={() => setOpenScopeId(scopeIdOf(rollout))}
          />
        ))}
      {scope !== undefined && (
        <RevertDialog
          title={`Take ${status?.group} back to the last good version`}
          readPlan={() => planTakeBack(currentCluster, scope, setReport)}
          onClose={() => setOpenScopeId('')}
        />
      )}
    </>
  )
}

function scopeIdOf({ status, refused }: Rollout): string {
  return JSON.stringify([status.group, refused])
}

function idOf(rollout: Rollout): string {
  return `${scopeIdOf(rollout)} ${rollout.status.target.index}`
}
