/**
 * What a member that waits to found a cluster shows at its peer port.
 *
 * Owns: the answer, on both sides. It is a 503 with a header, so proxies take it for a member that is not there yet.
 * Nothing that is asked changes anything. Leaves to others: what it means (`replica/admission/charter.ts`).
 */

import type { ServerResponse } from 'node:http'
import { memberId } from '../raft/types.ts'
import type { Applicant } from '../replica/admission/charter.ts'
import type { Ballot } from '../replica/admission/paxos.ts'
import { checkId, checkRoster } from './roster-header.ts'

export const APPLICANT_HEADER = 'muster-applicant'

export function sendApplicant(response: ServerResponse, applicant: Applicant): void {
  response.writeHead(503, { [APPLICANT_HEADER]: JSON.stringify(applicant), 'content-type': 'application/json' })
  response.end('{"code":"MUSTER_PEER_UNKNOWN","message":"this member has no cluster yet"}')
}

/** Throws when the header makes no sense. */
export function parseApplicant(header: string): Applicant {
  const { clusterId, memberId: id, disk, pledge } = JSON.parse(header) as Applicant
  const { promised, accepted } = pledge
  return {
    clusterId: checkId(clusterId),
    memberId: memberId(checkId(id)),
    disk: checkId(disk),
    pledge: {
      ...(promised && { promised: checkBallot(promised) }),
      ...(accepted && { accepted: { ballot: checkBallot(accepted.ballot), charter: checkRoster(accepted.charter) } }),
    },
  }
}

function checkBallot({ round, by }: Ballot): Ballot {
  if (!Number.isSafeInteger(round) || round < 1) throw new TypeError('a round is a whole number from 1 on')
  return { round, by: checkId(by) }
}
