/**
 * The drain key, `<prefix>/<service>/_drain/<id>`. Its value is the reason, and it makes the instance's agent take the instance out of
 * service.
 *
 * It is below the service, so the permission to register also allows draining. It has no TTL, so it outlives the agent.
 * `agents/register/stored-drain.ts` acts on it. Discovery uses only the record.
 */
import { serviceDirectory } from './layouts/services.ts'
import { DRAIN_NAME } from './names.ts'

/** The reason shown for a drain through the control socket or the library. It has no drain key, so it cannot be cancelled remotely. */
export const LOCAL_DRAIN_REASON = 'drained on its own machine'

/** The hidden directory of a service's drain keys. @param prefix The normalized path of the services directory. */
export function drainDirectory(prefix: string, service: string): string {
  return `${serviceDirectory(prefix, service)}/${DRAIN_NAME}`
}
