/** Generates a steady write load through the client library, for tests that restart members. */
import { expect, onTestFinished } from 'vitest'
import { eventually } from './eventually.ts'

/**
 * Writes until it is told to stop. A member that stops may close an idle connection just as a write leaves on it. The client cannot know
 * what became of that write, so it is repeated here, at most once for each stop.
 *
 * @returns what ends that, and checks that no other write failed and none was lost. It takes the number of stops.
 */
export function keepWriting(client, directory) {
  const failures = []
  let [count, cuts, isOver] = [0, 0, false]
  onTestFinished(() => {
    isOver = true
  })
  const writing = eventually(
    'the end of the writes',
    async () => {
      count += 1
      const write = () => client.set(`${directory}/${count}`, 'v')
      const repeatIfCut = (error) => {
        if (!/other side closed|ECONNRESET|EPIPE/.test(error.message)) throw error
        cuts += 1
        return write()
      }
      await write()
        .catch(repeatIfCut)
        .catch((error) => failures.push(error.message))
      return isOver
    },
    600_000,
  )
  return async (stops) => {
    isOver = true
    await writing
    expect(failures).toEqual([])
    expect(cuts).toBeLessThanOrEqual(stops)
    expect((await client.get(directory, { quorum: true })).node.nodes).toHaveLength(count)
  }
}
