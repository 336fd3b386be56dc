/**
 * The drain key, `<prefix>/<service>/_drain/<id>`. Its value is the reason, and it makes the instance's agent take the instance out of
 * service.
 *
 * It is below the service, so the permission to register also allows draining. It has no TTL, so it outlives the agent.
 * `agents/register/stored-drain.ts` acts on it. Discovery uses only the record.
 */
import { isCrashed } from './crash.ts'
import { serviceDirectory } from './layouts/services.ts'
import { DRAIN_NAME } from './names.ts'
import type { ServiceInstance } from './record.ts'

/** The reason shown for a drain through the control socket or the library. It has no drain key, so it cannot be cancelled remotely. */
export const LOCAL_DRAIN_REASON = 'drained on its own machine'

/**
 * Why an instance must not be drained, or undefined if it may be. The key of an instance that no longer runs would drain its successor.
 * @param instance Undefined if the id is not registered.
 */
export function drainRefusal(id: string, instance: ServiceInstance | undefined): string | undefined {
  if (instance === undefined || isCrashed(instance))
    return `"${id}" ${instance === undefined ? 'is not registered' : 'has crashed'}, and a drain would keep traffic from it once it starts again`
  // Only muster's agents write a TTL into the record.
  return instance.ttl === 0 ? `no agent of muster announces "${id}", so nobody would follow a drain` : undefined
}

/** The hidden directory of a service's drain keys. @param prefix The normalized path of the services directory. */
export function drainDirectory(prefix: string, service: string): string {
  return `${serviceDirectory(prefix, service)}/${DRAIN_NAME}`
}
