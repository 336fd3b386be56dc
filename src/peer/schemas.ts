/** What several requests between members have in common: ids and rosters. */
import * as v from 'valibot'
import { COUNT } from '../platform/schema.ts'
import { memberId } from '../raft/types.ts'

/** Holds a roster as JSON, in handshakes and listings. */
export const ROSTER_HEADER = 'muster-roster'

/** Of a cluster, a disk or a founding. */
export const ID = v.pipe(v.string(), v.regex(/^[0-9a-f]{1,32}$/))
export const MEMBER_ID = v.pipe(v.string(), v.regex(/^[1-9a-f][0-9a-f]{0,15}$/), v.transform(memberId))

export const ROSTER = v.object({
  founding: v.union([v.literal(''), ID]),
  disks: v.record(ID, ID),
  hadOlder: v.boolean(),
  isForced: v.exactOptional(v.literal(true)),
  rolledBack: v.exactOptional(v.array(ID)),
})

/** What an acceptor of Paxos has promised and accepted. */
export function pledgeSchema<By, Value extends v.ObjectEntries>(by: v.GenericSchema<string, By>, value: Value) {
  const ballot = v.object({ round: COUNT, by })
  return v.object({ promised: v.exactOptional(ballot), accepted: v.exactOptional(v.object({ ballot, ...value })) })
}
