/** Leaves a record of a crashed instance in the store, so that an operator can see why it is gone. */
import { CRASH_RECORD_TTL_S } from '../../catalog/crash.ts'
import { registrationKeysOf } from '../../catalog/layouts/keys.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { AgentContext } from './context.ts'

/** Writes the record, unless a later registration has taken the id in the meantime. A failure is only logged. */
export async function writeCrashRecord(
  { store, settings, log }: AgentContext,
  record: ServiceInstance,
  deadlineMs: number,
): Promise<void> {
  const signal = AbortSignal.timeout(Math.max(1, Math.ceil(deadlineMs - performance.now())))
  const layouts = settings.layouts.filter((layout) => layout === 'registrator')
  for (const { path, value } of registrationKeysOf(record, layouts, { ...settings, exposedPort: record.port })) {
    await store
      .claim(path, value, CRASH_RECORD_TTL_S, signal)
      .catch(({ message }: Error) => log.warn({ reason: message }, 'cannot record the crash in the store'))
  }
}
