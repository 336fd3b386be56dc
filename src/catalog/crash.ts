/** The record that an instance leaves behind when its program has crashed. It has no address key, and is never renewed. */
import type { ServiceInstance } from './record.ts'

export const CRASH_RECORD_TTL_S = 300
/** The value of the `check` field that marks a crash record. */
const CRASH = 'crash'

export function toCrashRecord(instance: ServiceInstance, reason: string, since: string): ServiceInstance {
  return { ...instance, status: 'critical', check: CRASH, reason, since }
}

export function isCrashed(instance: ServiceInstance | undefined): boolean {
  return instance?.check === CRASH
}
