/**
 * A service as users describe it, and that description settled.
 *
 * Owns: defaults and checks of one description; the address and id that are not given. Leaves to others: where descriptions come
 * from (command line, file, containers, programs).
 */

import { hostname } from 'node:os'
import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress, instanceId, parseAddress, serviceName } from '../../catalog/names.ts'
import { makeInstance, type ServiceInstance } from '../../catalog/record.ts'
import type { AgentLog } from '../log.ts'
import { type Check, type CheckOptions, checkOptionsOf, settleCheck } from './checks/check.ts'
import type { AddressChoice } from './own-address.ts'
import { isChosen, nextAddress, ownAddress } from './own-address.ts'

/** What is registered. */
export interface ServiceOptions {
  readonly name: string
  readonly port: number
  /** Where others reach it, with a port where that is another one; else this machine's first address that is not loopback. */
  readonly host?: string
  /** Instead of `host`: this machine's address on that interface, as `eth1`. */
  readonly interface?: string | undefined
  /** Instead of `host`: this machine's address in that subnet, as `10.1.0.0/16`. */
  readonly subnet?: string | undefined
  /** Else `<host name>:<name>:<port>`. */
  readonly id?: string
  readonly proto?: 'tcp' | 'udp'
  readonly tags?: readonly string[]
  readonly attrs?: Readonly<Record<string, string>>
  readonly weight?: number
  readonly priority?: number
  readonly text?: string
  /** The registrator that registers it. */
  readonly agent?: string
  /** The port within the container. */
  readonly exposedPort?: number
  /** How to tell whether it is healthy; none: it counts as passing. Text as `http://…`, `/path`, `tcp`, `tcp://host:port`, `cmd:…`. */
  readonly check?: CheckOptions | string
  /** Its status is told by somebody else. Not beside `check`. */
  readonly checkedElsewhere?: boolean
  /** Until that is told; `critical`. With a `check`, that has its own. */
  readonly initialStatus?: 'passing' | 'critical'
  /** Name and id may be whatever makes a key; see `NameRules`. */
  readonly asWritten?: boolean
}

/** A description with everything settled. Two that are equal as JSON are the same. */
export interface Service {
  /** With the status `passing` and without a date. */
  readonly instance: ServiceInstance
  /** Used if another address has the id. Only for a default id. */
  readonly fallbackId?: string
  /** Another address under its id is taken for this machine's former one, and replaced. If that has a living agent, it moves. */
  readonly replacesOtherAddress?: boolean
  readonly exposedPort: number
  readonly check: Check | undefined
  readonly checkedElsewhere: boolean
  /** Until something is known of its health. */
  readonly initialStatus: 'passing' | 'critical'
  /** Where the host is this machine's address: how it was chosen, and the check as it was described. */
  readonly follows?: AddressChoice & { readonly check: CheckOptions | undefined }
}

/**
 * Settles a description.
 *
 * @param ttl whole seconds. 0: it is permanent, and its id names its own host, since it belongs to no machine of ours
 * @param hostName stands in ids; this machine's unless told otherwise
 * @throws RegisterError `MUSTER_REGISTER_BAD_INSTANCE`, `MUSTER_REGISTER_BAD_SETTINGS`
 */
export function settleService(options: ServiceOptions, ttl: number, hostName = hostname()): Service {
  const { port, exposedPort = port, check, checkedElsewhere = false } = options
  const name = serviceName(options.name, options)
  if (options.host !== undefined && isChosen(options)) {
    throw new RegisterError(
      'MUSTER_REGISTER_BAD_SETTINGS',
      `give "${name}" a host, or an interface or subnet, not both`,
    )
  }
  const whole = parseAddress(options.host ?? '')
  const host = whole?.host ?? options.host?.replace(/^\[(.*)\]$/, '$1') ?? ownAddress(options)
  const { proto = 'tcp', tags = [], attrs = {}, agent = '', weight, priority, text } = options
  // A name with slashes makes directories; one of an id would hide the instance from who lists its service.
  const defaultId = `${ttl === 0 ? host : hostName}:${name.replaceAll('/', '-')}:${ttl === 0 ? (whole?.port ?? port) : port}${proto === 'udp' ? ':udp' : ''}`
  const id = instanceId(options.id ?? defaultId, options)
  const instance = makeInstance({
    ...{ name, id, host, port: whole?.port ?? port, proto, tags, attrs, ttl, agent },
    ...(weight === undefined ? {} : { weight }),
    ...(priority === undefined ? {} : { priority }),
    ...(text === undefined ? {} : { text }),
  })
  const checkOptions = typeof check === 'string' ? checkOptionsOf(check) : check
  const settled = checkOptions === undefined ? undefined : settleCheck(checkOptions, instance)
  const mayCollide = options.id === undefined && ttl > 0
  return {
    instance,
    replacesOtherAddress: options.host === undefined && !isChosen(options),
    ...(mayCollide && { fallbackId: `${id}:${host}${instance.port === port ? '' : `:${instance.port}`}` }),
    exposedPort,
    check: settled,
    checkedElsewhere,
    initialStatus: settled?.initialStatus ?? (checkedElsewhere ? (options.initialStatus ?? 'critical') : 'passing'),
    ...(options.host === undefined
      ? { follows: { interface: options.interface, subnet: options.subnet, check: checkOptions } }
      : {}),
  }
}

/** The service at the address that this machine has now. Undefined: it stays where it is. */
export function movedService(service: Service, log: AgentLog): Service | undefined {
  const { follows, check } = service
  const host = follows && nextAddress(service.instance.host, follows)
  if (host === undefined) return undefined
  const instance = { ...service.instance, host }
  log.info(
    { from: service.instance.host },
    `the address of this machine has changed: announcing ${describeInstance(instance)}`,
  )
  return {
    ...service,
    instance,
    check: check && follows?.check && { ...check, target: settleCheck(follows.check, instance).target },
  }
}

/** Tells instances of one agent apart. */
export function keyOfInstance({ name, id }: Pick<ServiceInstance, 'name' | 'id'>): string {
  return `${name}/${id}`
}

/** For messages. */
export function describeInstance(instance: ServiceInstance): string {
  return `${keyOfInstance(instance)} at ${formatAddress(instance)}`
}
