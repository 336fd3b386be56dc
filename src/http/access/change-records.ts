/**
 * A change of users, roles or tokens on behalf of a request.
 *
 * Owns: that its maker has the right at the moment in which it is decided, and the audit log. Leaves to others: deciding and
 * writing (`auth/`).
 */

import type { FastifyRequest } from 'fastify'
import type { AccessChangeJson } from '../../api.ts'
import type { AuthChangeResult, ChangeRequest } from '../../auth/administration.ts'
import { type AuthChange, type AuthDecision, type AuthRejection, refuse } from '../../auth/decision.ts'
import { differencesOf } from '../../auth/differences.ts'
import { causeOf } from '../keys/reply.ts'
import type { Refusal } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError, Rejection } from '../routing/errors.ts'
import { type Denial, type Permit, rejectionOf } from './permit.ts'

/** `failed`: the cluster has not confirmed it. @throws Rejection */
export async function changeRecords(
  context: RouteContext,
  request: FastifyRequest,
  change: ChangeRequest,
): Promise<AuthChange | AuthRejection | 'failed'> {
  const { guard, audit } = context
  let isAdmitted = true
  let changes: readonly AccessChangeJson[] = []
  const decide = (made: string): AuthDecision => {
    isAdmitted = request.permit.isValid()
    const decision = isAdmitted ? change.decide(made) : refuse(401, 'Insufficient credentials')
    changes = decision.kind === 'change' ? differencesOf(guard.records, decision.puts) : []
    return decision
  }
  const end = await new Promise<AuthChangeResult>((done) => guard.administration.change({ ...change, decide }, done))
  if (!isAdmitted) {
    await request.permit.demand()
    return changeRecords(context, request, change)
  }
  if (end === 'busy') throw new Rejection('passwordsWaitingMax')
  if (end === 'failed' || end.kind === 'change') audit.changes(request.caller, changes, end !== 'failed')
  return end
}

/** For the routes of `/muster/v1`. @throws HttpError unless the change was made. */
export function demandChange(end: AuthChange | AuthRejection | 'failed'): void {
  if (end === 'failed')
    throw new HttpError(500, 'the cluster has not confirmed the change: look whether it was made, and try again')
  if (end.kind === 'refused') throw new HttpError(end.status, end.message.replace(/^auth: /, ''))
}

/** For the routes of `/muster/v1`: resolves when this member has all that was acknowledged before. @throws HttpError; AccessUnconfirmed */
export async function demandQuorumRead(permit: Permit): Promise<void> {
  const refusal = await new Promise<Refusal | Denial | undefined>((done) => permit.quorumRead(done))
  if (refusal !== undefined) throw 'denied' in refusal ? rejectionOf(refusal) : new HttpError(500, causeOf(refusal))
}
