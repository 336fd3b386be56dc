/** Runs many requests with limited concurrency. */
import pMap from 'p-map'
import { mayBeApplied } from '../../api/messages.ts'

/** A browser allows six connections to a server, and watches need some of them. */
const CONCURRENCY = 4

/** Calls `work` for each item. After a failure it starts no more calls, and rejects once the running ones have finished. */
export async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const failures: unknown[] = []
  const run = async (item: T): Promise<void> => {
    if (failures.length === 0) await work(item).catch((error: unknown) => failures.push(error))
  }
  await pMap(items, run, { concurrency: CONCURRENCY })
  if (failures.length > 0) throw failures.find(mayBeApplied) ?? failures[0]
}
