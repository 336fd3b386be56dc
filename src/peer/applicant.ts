/**
 * What a member that waits to found a cluster shows at its peer port.
 *
 * Owns: the answer, on both sides. It is a 503 with a header, so proxies take it for a member that is not there yet.
 * Nothing that is asked changes anything. Leaves to others: what it means (`replica/admission/bootstrap-config.ts`).
 */

import type { ServerResponse } from 'node:http'
import * as v from 'valibot'
import { parseWith } from '../platform/schema.ts'
import type { BootstrapStatus } from '../replica/admission/bootstrap-config.ts'
import { ID, MEMBER_ID, pledgeSchema, ROSTER } from './schemas.ts'

export const APPLICANT_HEADER = 'muster-applicant'

const APPLICANT = v.object({
  clusterId: ID,
  memberId: MEMBER_ID,
  disk: ID,
  pledge: pledgeSchema(ID, { charter: ROSTER }),
})

export function sendApplicant(response: ServerResponse, applicant: BootstrapStatus): void {
  response.writeHead(503, { [APPLICANT_HEADER]: JSON.stringify(applicant), 'content-type': 'application/json' })
  response.end('{"code":"MUSTER_PEER_UNKNOWN","message":"this member has no cluster yet"}')
}

/** Throws when the header makes no sense. */
export function parseApplicant(header: string): BootstrapStatus {
  return parseWith(APPLICANT, JSON.parse(header))
}
