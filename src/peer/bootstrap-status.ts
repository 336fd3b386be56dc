/**
 * Sends and parses the status that a member serves on its peer port while it waits to bootstrap a cluster.
 *
 * The response is a 503 with the status in a header, so proxies treat the member as not started yet. No request changes any state.
 * `replica/admission/bootstrap-config.ts` interprets the status.
 *
 * On the wire, `disk` is the id of the member's data directory, `pledge` its Paxos acceptor state and `charter` the bootstrap config that
 * it has accepted.
 */

import type { ServerResponse } from 'node:http'
import * as v from 'valibot'
import { parseWith } from '../platform/schema.ts'
import type { BootstrapStatus } from '../replica/admission/bootstrap-config.ts'
import { acceptorStateSchema, BINDING_TABLE, ID, MEMBER_ID } from './schemas.ts'

export const BOOTSTRAP_STATUS_HEADER = 'muster-applicant'

const BOOTSTRAP_STATUS = v.object({
  clusterId: ID,
  memberId: MEMBER_ID,
  /** The random id of the member's data directory. */
  disk: ID,
  /** The member's Paxos acceptor state. `charter` is the bootstrap config that it has accepted. */
  pledge: acceptorStateSchema(ID, { charter: BINDING_TABLE }),
})

export function sendBootstrapStatus(response: ServerResponse, status: BootstrapStatus): void {
  response.writeHead(503, { [BOOTSTRAP_STATUS_HEADER]: JSON.stringify(status), 'content-type': 'application/json' })
  response.end('{"code":"MUSTER_PEER_UNKNOWN","message":"this member has no cluster yet"}')
}

/** Throws if the header is invalid. */
export function parseBootstrapStatus(header: string): BootstrapStatus {
  return parseWith(BOOTSTRAP_STATUS, JSON.parse(header))
}
