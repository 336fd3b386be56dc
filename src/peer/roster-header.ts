/**
 * A roster in the head of a request or an answer.
 *
 * Owns: the header, which holds JSON, and the check of what is received.
 */
import type { RosterData } from '../replica/membership/roster.ts'

export const ROSTER_HEADER = 'muster-roster'

/** Undefined when the header is missing or makes no sense. */
export function parseRoster(header: string | readonly string[] | undefined): RosterData | undefined {
  try {
    return typeof header === 'string' ? checkRoster(JSON.parse(header)) : undefined
  } catch {
    return undefined
  }
}

/** @throws TypeError when it is none. */
export function checkRoster({ founding, disks, hadOlder, isForced, rolledBack }: RosterData): RosterData {
  const entries = Object.entries(disks).map(([id, disk]) => [checkId(id), checkId(disk)])
  return {
    founding: founding === '' ? founding : checkId(founding),
    disks: Object.fromEntries(entries),
    hadOlder: hadOlder === true,
    ...(isForced === true && { isForced }),
    ...(rolledBack !== undefined && { rolledBack: rolledBack.map(checkId) }),
  }
}

/** The id of a member, a disk or a founding. @throws TypeError when it is none. */
export function checkId(id: unknown): string {
  if (typeof id !== 'string' || !/^[0-9a-f]{1,32}$/.test(id)) throw new TypeError('an id is 1 to 32 hex digits')
  return id
}
