/**
 * How many instances of which service are registered, for metrics.
 *
 * Owns: counting what stands below `/services`, when somebody asks and not more often than every few seconds, in slices so that no
 * client waits for it; how many services are told one by one, and whose names may be told at all. Leaves to others: what an
 * instance looks like (`catalog/layouts/services.ts`).
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { mayGuest } from '../../auth/access.ts'
import { AuthRecords } from '../../auth/records.ts'
import { META_NAME, readInstance } from '../../catalog/layouts/services.ts'
import type { InstanceStatus } from '../../catalog/record.ts'
import { isHiddenName } from '../../store/children.ts'
import type { Node } from '../../store/node.ts'
import type { StateMachine } from '../../store/state-machine.ts'

/** Where services stand unless somebody says otherwise. */
const SERVICES = '/services'
/**
 * Services that are told one by one. Each is a series of its own in every Prometheus, for each member; the others are in the totals.
 * They are those that came first, so that the choice does not change from one look to the next.
 */
export const SERVICES_TOLD_MAX = 1000
/** Keys that are longer are nobody's registration, and a record has no room for their names. */
const KEY_CHARS_MAX = 1024
/** Ten thousand instances take 50 ms of this thread, which is half a percent of so long. */
const FRESH_MS = 10_000
/** What is done of it at a time. */
const SLICE_MS = 1

/** Instances of one service, by status. */
export type Instances = Readonly<Record<InstanceStatus, number>>

export interface Census {
  /** By name; `SERVICES_TOLD_MAX` at most, and only those that everybody may read. */
  readonly told: ReadonlyMap<string, Instances>
  /** All services: with an instance that takes connections, and without. */
  readonly up: number
  readonly down: number
}

export class ServiceCounts {
  readonly #store: Pick<StateMachine, 'tree' | 'auth'>
  readonly #records: AuthRecords
  #census: Promise<Census> | undefined
  #beganMs = 0

  constructor(store: Pick<StateMachine, 'tree' | 'auth'>) {
    this.#store = store
    this.#records = new AuthRecords(() => store.auth)
  }

  /** The last count, or a new one where that is old. */
  take(): Promise<Census> {
    if (this.#census === undefined || performance.now() - this.#beganMs >= FRESH_MS) {
      this.#beganMs = performance.now()
      this.#census = this.#count()
    }
    return this.#census
  }

  async #count(): Promise<Census> {
    const told = new Map<string, Instances>()
    const totals = { up: 0, down: 0 }
    let pauseMs = performance.now() + SLICE_MS
    for (const found of services(this.#store.tree.find(SERVICES))) {
      if (found !== undefined) {
        const [name, instances] = found
        totals[instances.passing + instances.warning > 0 ? 'up' : 'down'] += 1
        if (told.size < SERVICES_TOLD_MAX && this.#mayTell(name)) told.set(name, instances)
      }
      if (performance.now() < pauseMs) continue
      await nextTurn()
      pauseMs = performance.now() + SLICE_MS
    }
    return { told, ...totals }
  }

  /** Metrics are for everybody who reaches the port, so a name is told only if a guest may read it. */
  #mayTell(name: string): boolean {
    if (!this.#store.auth.enabled) return true
    return mayGuest(this.#records, { key: `${SERVICES}/${name}`, write: false, recursive: true })
  }
}

/** Every service below a directory. Yields undefined after each instance, so that whoever counts may pause. */
function* services(top: Node | undefined): Generator<readonly [string, Instances] | undefined, void, void> {
  const open: { readonly name: string; readonly node: Node }[] = []
  if (top !== undefined) open.push({ name: '', node: top })
  // It grows while it is gone through.
  for (const { name, node } of open) {
    const metas = node.children?.get(META_NAME)?.children
    const instances = { passing: 0, warning: 0, critical: 0, draining: 0 }
    const count = (id: string, address: Node | undefined): void => {
      const instance = readInstance(name, id, address?.value, metas?.get(id)?.value)
      if (instance !== undefined) instances[instance.status] += 1
    }
    let files = 0
    let folders = 0
    for (const [child, below] of node.children ?? []) {
      if (isHiddenName(child) || below.key.length > KEY_CHARS_MAX) continue
      if (below.dir) {
        folders += 1
        open.push({ name: name === '' ? child : `${name}/${child}`, node: below })
      } else {
        files += 1
        count(child, below)
      }
      yield undefined
    }
    for (const [id, { key }] of metas ?? []) {
      if (node.children?.has(id) === true || key.length > KEY_CHARS_MAX) continue
      count(id, undefined)
      yield undefined
    }
    // A name with a slash is a directory deeper, and what stands between is no service.
    if (name !== '' && (files > 0 || folders === 0 || metas !== undefined)) yield [name, instances]
  }
}
