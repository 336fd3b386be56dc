/** Many requests, a few at a time. */
import { mayBeApplied } from '../../api/messages.ts'

/** A browser has six connections to a server, and watches need some of them. */
const AT_ONCE = 4

/** Does the work for each item. After a failure nothing new is begun, and it rejects once what was begun has ended. */
export async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const left = items.values()
  const failures: unknown[] = []
  const run = async (): Promise<void> => {
    for (const item of left) {
      if (failures.length > 0) return
      try {
        await work(item)
      } catch (error) {
        failures.push(error)
      }
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, run))
  if (failures.length > 0) throw failures.find(mayBeApplied) ?? failures[0]
}
