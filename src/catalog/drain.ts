/**
 * A drain as it stands in the store: `<prefix>/<service>/_drain/<id>` holds the reason, and asks the instance's agent to take it out of use.
 *
 * Owns: that key. It is below the service, so whoever may register an instance may drain it, and it has no TTL, so it outlives the agent.
 * Leaves to others: acting on it (`agents/register/stored-drain.ts`). Readers go by the record alone.
 */
import { serviceDirectory } from './layouts/services.ts'
import { DRAIN_NAME } from './names.ts'

/** The reason of a drain through the agent's socket or the library, which the store does not hold and others cannot take back. */
export const LOCAL_DRAIN = 'drained on its own machine'

/** Hidden directory of a service's drains. @param prefix of all services, clean. */
export function drainDirectory(prefix: string, service: string): string {
  return `${serviceDirectory(prefix, service)}/${DRAIN_NAME}`
}
