/**
 * What the maker of a request may do with keys that it names in a body or a query.
 *
 * Owns: asking as `/v2/keys` would for the same key. There `/app/` is another question than `/app`, and only it is covered by `/app/*`. Both
 * name the same node, so either will do here.
 */

import type { KeyCommand } from '../../store/commands/command.ts'
import { unauthorized } from '../keys/refused.ts'
import type { Caller } from './caller.ts'
import type { Permit } from './permit.ts'

export function mayAccess(caller: Caller, verb: 'read' | 'write', path: string, recursive = false): boolean {
  const write = verb === 'write'
  if (caller.may({ key: path, write, recursive })) return true
  return path !== '/' && caller.may({ key: `${path}/`, write, recursive })
}

export class Rights {
  readonly #permit: Permit

  constructor(permit: Permit) {
    this.#permit = permit
  }

  /** For what is only left out of a response without the right. */
  may(verb: 'read' | 'write', path: string, recursive = false): boolean {
    return mayAccess(this.#permit.caller, verb, path, recursive)
  }

  /** The same for a right that the request depends on from now on. */
  require(verb: 'read' | 'write', path: string, recursive = false): boolean {
    return this.#permit.require((caller) => mayAccess(caller, verb, path, recursive))
  }

  /** @throws Refused */
  demand(verb: 'read' | 'write', path: string, recursive = false): void {
    if (!this.require(verb, path, recursive))
      throw unauthorized(`${verb} ${path}${recursive ? ' and all below it' : ''}`)
  }

  /** @throws Refused */
  demandChange(change: KeyCommand): void {
    this.demand('write', change.path, change.kind === 'delete' && change.recursive)
  }
}
