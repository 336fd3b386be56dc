/** The record that an instance leaves behind when its program has crashed. It has no address, and nobody renews it. */
import type { ServiceInstance } from './record.ts'

export const CRASH_SECONDS = 300
/** Stands where the name of a failed check does. */
const CRASH = 'crash'

export function crashed(instance: ServiceInstance, reason: string, since: string): ServiceInstance {
  return { ...instance, status: 'critical', check: CRASH, reason, since }
}

export function isCrashed(instance: ServiceInstance | undefined): boolean {
  return instance?.check === CRASH
}
