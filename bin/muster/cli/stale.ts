/**
 * Handles a command that found no member with current data. The command prints what it has read, but does not exit with 0, which would
 * imply that the data is current.
 */
import { printNotice } from './exit.ts'

/** The same status that etcdctl uses for an unhealthy cluster. */
const STALE_STATUS = 5

export interface StaleFlags {
  readonly allowStale?: boolean
}

let hasWarned = false

/** Warns once that the output may be stale. @returns the exit status of a command that has otherwise succeeded. */
export function reportStale({ allowStale }: StaleFlags): number {
  const advice = allowStale === true ? '' : '. See muster status, or accept that with --allow-stale'
  if (!hasWarned) printNotice(`this may be stale: no member that answers can confirm that its data is current${advice}`)
  hasWarned = true
  return allowStale === true ? 0 : STALE_STATUS
}
