/** How a command ends that found no member with current data. It prints what it has read, but status 0 would say that this is current. */
import { say } from './exit.ts'

/** As etcdctl's for a cluster that is unhealthy. */
const STALE_STATUS = 5

export interface StaleFlags {
  readonly allowStale?: boolean
}

let hasSaid = false

/** Says once that the output may be old. @returns the exit status of a command that has otherwise succeeded. */
export function reportStale({ allowStale }: StaleFlags): number {
  const advice = allowStale === true ? '' : '. See muster status, or accept that with --allow-stale'
  if (!hasSaid) say(`this may be stale: no member that answers can confirm that its data is current${advice}`)
  hasSaid = true
  return allowStale === true ? 0 : STALE_STATUS
}
