/**
 * What the maker of a request may do with keys that it names in a body or a query.
 *
 * Owns: asking as `/v2/keys` would for the same key. There `/app/` is another question than `/app`, and only it is covered by `/app/*`. Both
 * name the same node, so either will do here.
 */

import type { KeyCommand } from '../../store/commands/command.ts'
import { unauthorized } from '../keys/refused.ts'
import type { Caller } from './caller.ts'

export class Rights {
  readonly #caller: Caller

  constructor(caller: Caller) {
    this.#caller = caller
  }

  get author(): string {
    return this.#caller.author
  }

  may(verb: 'read' | 'write', path: string, recursive = false): boolean {
    const write = verb === 'write'
    if (this.#caller.may({ key: path, write, recursive })) return true
    return path !== '/' && this.#caller.may({ key: `${path}/`, write, recursive })
  }

  /** @throws Refused */
  demand(verb: 'read' | 'write', path: string, recursive = false): void {
    if (!this.may(verb, path, recursive)) throw unauthorized(`${verb} ${path}${recursive ? ' and all below it' : ''}`)
  }

  /** @throws Refused */
  demandChange(change: KeyCommand): void {
    this.demand('write', change.path, change.kind === 'delete' && change.recursive)
  }
}
