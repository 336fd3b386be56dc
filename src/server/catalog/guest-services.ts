/**
 * The member's catalog, filtered for its DNS server.
 *
 * DNS clients cannot log in, so they see only what the guest role may read. Permissions are checked again whenever they change.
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
  readonly #authRecords: AuthRecords
  #isBuilt = false

  constructor(
    catalog: MemberCatalog,
    store: Pick<StateMachine, 'auth' | 'storeIndex'>,
    signal: AbortSignal,
    onChange: (isStructural: boolean, names?: ReadonlySet<string>) => void,
  ) {
    this.#catalog = catalog
    this.#store = store
    this.#authRecords = new AuthRecords(() => store.auth)
    let seenStructureVersion = catalog.structureVersion
    const onCatalogChange = (names?: ReadonlySet<string>): void => {
      const isStructural = names === undefined || catalog.structureVersion !== seenStructureVersion
      seenStructureVersion = catalog.structureVersion
      this.#isBuilt = true
      onChange(isStructural, names)
    }
    signal.addEventListener('abort', catalog.listen(onCatalogChange), { once: true })
    void catalog.sync().then(() => onCatalogChange())
  }

  get index(): number | undefined {
    return this.#isBuilt ? this.#store.storeIndex : undefined
  }

  *names(): Generator<string, void, void> {
    for (const { name } of this.#catalog.services()) if (this.#mayList(name)) yield name
  }

  instances(name: string, budget?: ReadBudget): readonly ServiceInstance[] {
    const mayReadRecords = this.#mayRead(`/${name}/${META_NAME}`)
    const entries = this.#mayList(name) ? (this.#catalog.service(name)?.instances ?? []) : []
    return entries
      .filter(({ value, record }) => budget?.take(value, record) !== false)
      .flatMap(({ id, value, record }) => readInstance(name, id, value, mayReadRecords ? record : undefined) ?? [])
      .filter(isRoutable)
      .sort((one, other) => one.priority - other.priority)
  }

  /** If guests may read the parent directory of all services, they may list every service. */
  #mayList(name: string): boolean {
    return ['', '/', `/${name}`, `/${name}/`].some((path) => this.#mayRead(path))
  }

  #mayRead(relativePath: string): boolean {
    const key = this.#catalog.directory + relativePath
    return !this.#store.auth.enabled || guestMayAccess(this.#authRecords, { key, write: false, recursive: true })
  }
}
