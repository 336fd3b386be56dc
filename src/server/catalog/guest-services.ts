/**
 * A member's catalog as its DNS server sees it.
 *
 * Owns: that DNS, which has no login, tells only what guests may read. Rights are looked at anew whenever they change.
 */
import type { ServiceSource } from '../../agents/dns/dns-store.ts'
import { guestMayAccess } from '../../auth/access.ts'
import { AuthRecords } from '../../auth/records.ts'
import { META_NAME, readInstance } from '../../catalog/layouts/services.ts'
import type { ReadBudget } from '../../catalog/read-budget.ts'
import { isRoutable, type ServiceInstance } from '../../catalog/record.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { MemberCatalog } from './member-catalog.ts'

export class GuestServices implements ServiceSource {
  readonly done = Promise.resolve()
  readonly #catalog: MemberCatalog
  readonly #store: Pick<StateMachine, 'auth' | 'storeIndex'>
  readonly #records: AuthRecords
  #isBuilt = false

  constructor(
    catalog: MemberCatalog,
    store: Pick<StateMachine, 'auth' | 'storeIndex'>,
    signal: AbortSignal,
    onChange: (isStructural: boolean, names?: ReadonlySet<string>) => void,
  ) {
    this.#catalog = catalog
    this.#store = store
    this.#records = new AuthRecords(() => store.auth)
    let seenReshapes = catalog.reshapes
    const changed = (names?: ReadonlySet<string>): void => {
      const isStructural = names === undefined || catalog.reshapes !== seenReshapes
      seenReshapes = catalog.reshapes
      this.#isBuilt = true
      onChange(isStructural, names)
    }
    signal.addEventListener('abort', catalog.listen(changed), { once: true })
    void catalog.sync().then(() => changed())
  }

  get index(): number | undefined {
    return this.#isBuilt ? this.#store.storeIndex : undefined
  }

  *names(): Generator<string, void, void> {
    for (const { name } of this.#catalog.services()) if (this.#mayList(name)) yield name
  }

  instances(name: string, budget?: ReadBudget): readonly ServiceInstance[] {
    const hasRecords = this.#may(`/${name}/${META_NAME}`)
    const entries = this.#mayList(name) ? (this.#catalog.service(name)?.instances ?? []) : []
    return entries
      .filter(({ value, record }) => budget?.take(value, record) !== false)
      .flatMap(({ id, value, record }) => readInstance(name, id, value, hasRecords ? record : undefined) ?? [])
      .filter(isRoutable)
      .sort((one, other) => one.priority - other.priority)
  }

  /** A guest who may read the directory of all services may list all below it. */
  #mayList(name: string): boolean {
    return ['', '/', `/${name}`, `/${name}/`].some((path) => this.#may(path))
  }

  #may(below: string): boolean {
    const key = this.#catalog.directory + below
    return !this.#store.auth.enabled || guestMayAccess(this.#records, { key, write: false, recursive: true })
  }
}
