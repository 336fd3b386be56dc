/** Finds the instance that a command line names, by its id or its address. */
import { formatAddress } from '../../../src/catalog/names.ts'
import type { ServiceInstance } from '../../../src/catalog/record.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { formatError, printNotice } from '../cli/exit.ts'

/** Exit statuses. 4 has the same meaning as in `muster discover`. */
const EXIT = { done: 0, failed: 1, notFound: 4 } as const
/** The most ids that an error message lists. */
const LISTED_IDS_MAX = 10

class InstanceNotFoundError extends Error {}

export async function runInstanceCommand(work: () => Promise<void>): Promise<number> {
  try {
    await work()
    return EXIT.done
  } catch (error) {
    if (!(error instanceof Error)) throw error
    printNotice(formatError(error))
    return error instanceof InstanceNotFoundError ? EXIT.notFound : EXIT.failed
  }
}

/** @param idOrAddress If undefined, the service must have exactly one instance. */
export function findInstance(
  instances: readonly ServiceInstance[],
  name: string,
  idOrAddress: string | undefined,
): ServiceInstance {
  const matches = instances.filter((instance) => idOrAddress === undefined || matchesIdOrAddress(instance, idOrAddress))
  requireSingleId(
    matches.map(({ id }) => id),
    `instance${idOrAddress === undefined ? '' : ` "${idOrAddress}"`} of "${name}"`,
    `"${commandLine(['muster', 'discover', name, '--all'])}" lists them`,
  )
  return matches[0] as ServiceInstance
}

export function matchesIdOrAddress(instance: ServiceInstance, text: string): boolean {
  return instance.id === text || formatAddress(instance) === text
}

export function requireSingleId(ids: readonly string[], description: string, hint: string): string {
  const [only] = ids
  if (only === undefined) throw new InstanceNotFoundError(`there is no ${description}: ${hint}`)
  if (ids.length === 1) return only
  const idList = ids.slice(0, LISTED_IDS_MAX).join(', ') + (ids.length > LISTED_IDS_MAX ? ', …' : '')
  throw new Error(`there is more than one ${description}: add the id, one of ${idList}`)
}
