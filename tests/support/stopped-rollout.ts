/** Writes the records of a rollout that a copy has refused, without running an agent. */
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
