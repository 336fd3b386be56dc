/** Finds the instance that a command line names, by its id or its address. */
import { formatAddress } from '../../../src/catalog/names.ts'
import type { ServiceInstance } from '../../../src/catalog/record.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { failureText, say } from '../cli/exit.ts'

/** Exit statuses; 4 as of `muster discover`. */
const EXIT = { done: 0, failed: 1, nobody: 4 } as const
/** Ids that a message lists. */
const NAMED_MAX = 10

class NoInstance extends Error {}

export async function exitStatusOf(work: () => Promise<void>): Promise<number> {
  try {
    await work()
    return EXIT.done
  } catch (error) {
    if (!(error instanceof Error)) throw error
    say(failureText(error))
    return error instanceof NoInstance ? EXIT.nobody : EXIT.failed
  }
}

/** @param given Undefined: the only one. */
export function namedInstance(
  instances: readonly ServiceInstance[],
  name: string,
  given: string | undefined,
): ServiceInstance {
  const meant = instances.filter((instance) => given === undefined || isNamed(instance, given))
  onlyOne(
    meant.map(({ id }) => id),
    `instance${given === undefined ? '' : ` "${given}"`} of "${name}"`,
    `"${commandLine(['muster', 'discover', name, '--all'])}" lists them`,
  )
  return meant[0] as ServiceInstance
}

export function isNamed(instance: ServiceInstance, text: string): boolean {
  return instance.id === text || formatAddress(instance) === text
}

export function onlyOne(ids: readonly string[], what: string, hint: string): string {
  const [only] = ids
  if (only === undefined) throw new NoInstance(`there is no ${what}: ${hint}`)
  if (ids.length === 1) return only
  const named = ids.slice(0, NAMED_MAX).join(', ') + (ids.length > NAMED_MAX ? ', …' : '')
  throw new Error(`there is more than one ${what}: add the id, one of ${named}`)
}
