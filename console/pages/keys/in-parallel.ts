/** Many requests, a few at a time. */
import pMap from 'p-map'
import { mayBeApplied } from '../../api/messages.ts'

/** A browser has six connections to a server, and watches need some of them. */
const AT_ONCE = 4

/** Does the work for each item. After a failure nothing new is begun, and it rejects once what was begun has ended. */
export async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const failures: unknown[] = []
  const run = async (item: T): Promise<void> => {
    if (failures.length === 0) await work(item).catch((error: unknown) => failures.push(error))
  }
  await pMap(items, run, { concurrency: AT_ONCE })
  if (failures.length > 0) throw failures.find(mayBeApplied) ?? failures[0]
}
