/** Schemas that several peer requests share: ids, the binding table and Paxos acceptor state. */
import * as v from 'valibot'
import { COUNT } from '../platform/schema.ts'
import { memberId } from '../raft/types.ts'

/**
 * Carries the binding table as JSON, in handshakes and member lists. The table binds each member id to one data directory, and
 * `replica/membership/binding-table.ts` describes its fields.
 */
export const BINDINGS_HEADER = 'muster-roster'

/** The id of a cluster, a data directory or a cluster incarnation (one bootstrap of a cluster). */
export const ID = v.pipe(v.string(), v.regex(/^[0-9a-f]{1,32}$/))
export const MEMBER_ID = v.pipe(v.string(), v.regex(/^[1-9a-f][0-9a-f]{0,15}$/), v.transform(memberId))

export const BINDING_TABLE = v.object({
  /** The cluster incarnation id. Empty if the cluster was bootstrapped by etcd, or by a release without binding tables. */
  founding: v.union([v.literal(''), ID]),
  /** The random ids of the data directories, by member id. */
  disks: v.record(ID, ID),
  /** Whether the cluster has had members of an older release without binding tables. */
  hadOlder: v.boolean(),
  /** Set if the cluster was rebuilt from one member's data, by `--force-new-cluster` or by salvaging a damaged data directory. */
  isForced: v.exactOptional(v.literal(true)),
  /** The ids of members whose disks lost acknowledged entries. Their messages are ignored. */
  rolledBack: v.exactOptional(v.array(ID)),
})

/** The schema of the ballots that a Paxos acceptor has promised and accepted. */
export function acceptorStateSchema<By, Value extends v.ObjectEntries>(by: v.GenericSchema<string, By>, value: Value) {
  const ballot = v.object({ round: COUNT, by })
  return v.object({ promised: v.exactOptional(ballot), accepted: v.exactOptional(v.object({ ballot, ...value })) })
}
