/**
 * What the maker of a request may do with keys that it names in a body or a query.
 *
 * Owns: asking as `/v2/keys` would for the same key. There `/app/` is another question than `/app`, and only it is covered by `/app/*`. Both
 * name the same node, so either will do here.
 */
import type { KeyCommand } from '../../store/command.ts'
import type { Asker } from '../access/guard.ts'
import { unauthorized } from './refused.ts'

export class Rights {
  readonly #asker: Asker

  constructor(asker: Asker) {
    this.#asker = asker
  }

  get author(): string {
    return this.#asker.author
  }

  may(verb: 'read' | 'write', path: string, recursive = false): boolean {
    const write = verb === 'write'
    if (this.#asker.may({ key: path, write, recursive })) return true
    return path !== '/' && this.#asker.may({ key: `${path}/`, write, recursive })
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
