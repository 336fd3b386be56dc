/**
 * Checks the caller's permissions on keys that are named in a request body or query.
 *
 * In `/v2/keys`, `/app/` and `/app` are checked separately, and `/app/*` covers only the former. Both name the same node, so permission on
 * either is enough here.
 */

import type { KeyCommand } from '../../store/commands/command.ts'
import { unauthorizedError } from '../keys/key-api-error.ts'
import type { Caller } from './caller.ts'
import type { Permit } from './permit.ts'

export function mayAccess(caller: Caller, verb: 'read' | 'write', path: string, recursive = false): boolean {
  const write = verb === 'write'
  if (caller.may({ key: path, write, recursive })) return true
  return path !== '/' && caller.may({ key: `${path}/`, write, recursive })
}

export class KeyAuthorizer {
  readonly #permit: Permit

  constructor(permit: Permit) {
    this.#permit = permit
  }

  /** Checks a permission once. Use it for data that is simply omitted from the response if the permission is missing. */
  may(verb: 'read' | 'write', path: string, recursive = false): boolean {
    return mayAccess(this.#permit.caller, verb, path, recursive)
  }

  /** Checks a permission and records it in the permit, so that the request fails if it is revoked later. */
  require(verb: 'read' | 'write', path: string, recursive = false): boolean {
    return this.#permit.require((caller) => mayAccess(caller, verb, path, recursive))
  }

  /**
   * Like `require`, but throws if the permission is missing.
   * @throws KeyApiError
   */
  enforce(verb: 'read' | 'write', path: string, recursive = false): void {
    if (!this.require(verb, path, recursive))
      throw unauthorizedError(`${verb} ${path}${recursive ? ' and all below it' : ''}`)
  }

  /** @throws KeyApiError */
  enforceChange(change: KeyCommand): void {
    this.enforce('write', change.path, change.kind === 'delete' && change.recursive)
  }
}
