/** The cards of some rollouts. It reads the history for all that have stopped at once, because a member runs only a few searches at a time. */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { ApiReader, TIMEOUT_MS } from '../../../src/attention/api-reader.ts'
import { type Rollout, readSinceGood, type SinceGood } from '../../../src/attention/since-good.ts'
import { fetchWithoutPrompt } from '../../api/http.ts'
import { pollWhileVisible } from '../../api/polling.ts'
import { cluster, loginVersion } from '../../state.ts'
import { GroupCard } from './group.tsx'

/** A search costs the member more than a listing. A new version is looked up at once, so this mostly repeats a read that has failed. */
const pauseMs = (tookMs: number): number => Math.max(10_000, 20 * tookMs)

export function RolloutCards({ rollouts }: { readonly rollouts: readonly Rollout[] }) {
  const sinceGoodById = useSignal<ReadonlyMap<string, SinceGood>>(new Map())
  const currentCluster = cluster.value
  const refused = rollouts.filter((rollout) => rollout.refused !== undefined)
  useEffect(() => {
    const abortController = new AbortController()
    const poll = async (): Promise<void> => {
      const deadline = AbortSignal.any([abortController.signal, AbortSignal.timeout(TIMEOUT_MS)])
      const get = (target: string) => fetchWithoutPrompt(currentCluster, target, deadline)
      const found = await readSinceGood(new ApiReader(get, deadline, Date.now()), refused)
      if (abortController.signal.aborted) return
      sinceGoodById.value = new Map([...found].map(([rollout, sinceGood]) => [idOf(rollout), sinceGood]))
    }
    if (refused.length > 0) void pollWhileVisible(abortController.signal, poll, pauseMs)
    return () => abortController.abort()
  }, [currentCluster, loginVersion.value, refused.map(idOf).join()])
  return (
    <>
      {rollouts.map((rollout) => (
        <GroupCard
          key={`${rollout.status.group} ${rollout.status.paths}`}
          rollout={rollout}
          sinceGood={sinceGoodById.value.get(idOf(rollout))}
        />
      ))}
    </>
  )
}

function idOf({ status, refused }: Rollout): string {
  return JSON.stringify([status.group, status.target.index, refused])
}
