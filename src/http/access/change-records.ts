/**
 * Changes users, roles or tokens on behalf of a request.
 *
 * Checks that the caller is still authorized when the change is decided, and writes the audit log. `auth/` decides and writes the change.
 */

import type { FastifyRequest } from 'fastify'
import type { AccessChangeJson } from '../../api.ts'
import type { AuthChangeResult, ChangeRequest } from '../../auth/administration.ts'
import { type AuthChange, type AuthDecision, type AuthRejection, refuse } from '../../auth/decision.ts'
import { differencesOf } from '../../auth/differences.ts'
import { causeOf } from '../keys/responses.ts'
import type { ClusterRefusal } from '../ports.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError, Rejection } from '../routing/errors.ts'
import { type AccessDenial, type Permit, rejectionOf } from './permit.ts'

/**
 * @returns `failed` if the cluster has not confirmed the change.
 * @throws Rejection
 */
export async function changeAuthRecords(
  context: RouteContext,
  request: FastifyRequest,
  change: ChangeRequest,
): Promise<AuthChange | AuthRejection | 'failed'> {
  const { guard, audit } = context
  let isAuthorized = true
  let changes: readonly AccessChangeJson[] = []
  const decide = (passwordHash: string): AuthDecision => {
    isAuthorized = request.permit.isValid()
    const decision = isAuthorized ? change.decide(passwordHash) : refuse(401, 'Insufficient credentials')
    changes = decision.kind === 'change' ? differencesOf(guard.records, decision.puts) : []
    return decision
  }
  const result = await new Promise<AuthChangeResult>((done) => guard.administration.change({ ...change, decide }, done))
  if (!isAuthorized) {
    await request.permit.revalidateOrThrow()
    return changeAuthRecords(context, request, change)
  }
  if (result === 'busy') throw new Rejection('passwordsWaitingMax')
  if (result === 'failed' || result.kind === 'change') audit.recordChanges(request.caller, changes, result !== 'failed')
  return result
}

/** For the routes of `/muster/v1`. @throws HttpError unless the change was made. */
export function throwIfRejected(result: AuthChange | AuthRejection | 'failed'): void {
  if (result === 'failed')
    throw new HttpError(500, 'the cluster has not confirmed the change: look whether it was made, and try again')
  if (result.kind === 'refused') throw new HttpError(result.status, result.message.replace(/^auth: /, ''))
}

/**
 * For the routes of `/muster/v1`. Resolves once this member has every write that was acknowledged before the call.
 * @throws HttpError or AccessUnconfirmed
 */
export async function quorumReadOrThrow(permit: Permit): Promise<void> {
  const refusal = await new Promise<ClusterRefusal | AccessDenial | undefined>((done) => permit.quorumRead(done))
  if (refusal !== undefined) throw 'denied' in refusal ? rejectionOf(refusal) : new HttpError(500, causeOf(refusal))
}
