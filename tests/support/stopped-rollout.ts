/** Writes the records of a rollout that has stopped or finished, without running an agent. */
import type { Keys } from '../../src/client/keys/keys.ts'

/** @param goodIndex The store index of the last good version. */
export async function stopRollout(
  client: Keys,
  group: string,
  paths: string[],
  goodIndex: number,
  live: string[] = [],
) {
  const change = { index: goodIndex + 1, author: 'newest author' }
  const [good, target] = [
    { id: 'good', index: goodIndex },
    { id: 'bad', index: goodIndex + 1, change },
  ]
  const failure = { copy: 'a', reason: 'it exited' }
  await client.set(`/_rollouts/${group}/c/state`, JSON.stringify({ paths, live, good, target, round: 1, failure }))
}

/** Writes the records of a finished rollout. @param reasons For each copy, why it is unhealthy. */
export async function finishRollout(
  client: Keys,
  group: string,
  ...reasons: readonly (string | undefined)[]
): Promise<void> {
  const version = { id: 'good', index: 1 }
  const state = { paths: [`/config/${group}`], live: [], good: version, target: version, round: 1 }
  await client.set(`/_rollouts/${group}/c/state`, JSON.stringify(state))
  for (const [n, unhealthy] of reasons.entries())
    await client.set(
      `/_rollouts/${group}/c/copies/${n}`,
      JSON.stringify({ name: `${group}-${n}`, runs: 'good', unhealthy }),
    )
}
