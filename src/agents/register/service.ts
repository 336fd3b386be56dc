/**
 * The options that describe a service, and their validation and defaults, including the default address and id.
 *
 * The options come from the command line, a file, a container or a program.
 */

import { hostname } from 'node:os'
import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress, instanceId, parseAddress, serviceName } from '../../catalog/names.ts'
import { makeInstance, type ServiceInstance } from '../../catalog/record.ts'
import type { AgentLog } from '../log.ts'
import { type CheckOptions, type HealthCheck, resolveCheck } from './checks/check.ts'
import { parseCheckText } from './checks/kinds.ts'
import type { AddressFilter } from './own-address.ts'
import { hasAddressFilter, ownAddress, replacementAddress } from './own-address.ts'

/** A service instance as the user describes it. */
export interface ServiceOptions {
  readonly name: string
  readonly port: number
  /** The address that clients use, optionally with a port if that differs from `port`. Default: this machine's first non-loopback address. */
  readonly host?: string
  /** Instead of `host`: use this machine's address on this interface, such as `eth1`. */
  readonly interface?: string | undefined
  /** Instead of `host`: use this machine's address in this subnet, such as `10.1.0.0/16`. */
  readonly subnet?: string | undefined
  /** Default: `<host name>:<name>:<port>`. */
  readonly id?: string
  readonly proto?: 'tcp' | 'udp'
  readonly tags?: readonly string[]
  readonly attrs?: Readonly<Record<string, string>>
  readonly weight?: number
  readonly priority?: number
  readonly text?: string
  /** The host name of the registrator that registers the instance. */
  readonly agent?: string
  /** The port within the container. */
  readonly exposedPort?: number
  /** The health check. Without one the instance counts as passing. As text, it has a form of `--check`, such as `/path`, `tcp` or `grpc`. */
  readonly check?: CheckOptions | string
  /** The health is reported by an external check. Not to be combined with `check`. */
  readonly checkedElsewhere?: boolean
  /** The status until the external check reports. Default: `critical`. A `check` has its own `initialStatus`. */
  readonly initialStatus?: 'passing' | 'critical'
  /** Allows any name and id that form a valid key, as the original Registrator did. See `NameRules`. */
  readonly asWritten?: boolean
}

/** A validated service with all defaults applied. Services are compared by their JSON. */
export interface Service {
  /** Its status is `passing`, and `since` is empty. */
  readonly instance: ServiceInstance
  /** The id to use if an instance with another address has the default id. Not set for an explicit id. */
  readonly fallbackId?: string
  /**
   * Treat another address under this id as this machine's former one, and overwrite it. If its agent is alive, that agent moves to its
   * fallback id.
   */
  readonly replacesOtherAddress?: boolean
  readonly exposedPort: number
  readonly check: HealthCheck | undefined
  readonly checkedElsewhere: boolean
  /** The status until the first health result. */
  readonly initialStatus: 'passing' | 'critical'
  /** Set if the host was picked automatically: the address filter and the original check options, to apply again when the address changes. */
  readonly follows?: AddressFilter & { readonly check: CheckOptions | undefined }
}

/**
 * Validates the options and applies the defaults.
 *
 * @param ttl Whole seconds. 0 means permanent, and the default id then contains the service's host instead of `hostName`.
 * @param hostName Used in the default id. Default: this machine's host name.
 * @throws RegisterError `MUSTER_REGISTER_BAD_INSTANCE`, `MUSTER_REGISTER_BAD_SETTINGS`
 */
export function resolveService(options: ServiceOptions, ttl: number, hostName = hostname()): Service {
  const { port, exposedPort = port, check, checkedElsewhere = false } = options
  const name = serviceName(options.name, options)
  if (options.host !== undefined && hasAddressFilter(options)) {
    throw new RegisterError(
      'MUSTER_REGISTER_BAD_SETTINGS',
      `give "${name}" a host, or an interface or subnet, not both`,
    )
  }
  const hostAndPort = parseAddress(options.host ?? '')
  const host = hostAndPort?.host ?? options.host?.replace(/^\[(.*)\]$/, '$1') ?? ownAddress(options)
  const { proto = 'tcp', tags = [], attrs = {}, agent = '', weight, priority, text } = options
  // Slashes in the name are replaced: in an id they would create directories, which hide the instance from listings of its service.
  const defaultId = `${ttl === 0 ? host : hostName}:${name.replaceAll('/', '-')}:${ttl === 0 ? (hostAndPort?.port ?? port) : port}${proto === 'udp' ? ':udp' : ''}`
  const id = instanceId(options.id ?? defaultId, options)
  const instance = makeInstance({
    name,
    id,
    host,
    port: hostAndPort?.port ?? port,
    proto,
    tags,
    attrs,
    ttl,
    agent,
    ...(weight === undefined ? {} : { weight }),
    ...(priority === undefined ? {} : { priority }),
    ...(text === undefined ? {} : { text }),
  })
  const checkOptions = typeof check === 'string' ? parseCheckText(check) : check
  const resolvedCheck = checkOptions === undefined ? undefined : resolveCheck(checkOptions, instance)
  const mayCollide = options.id === undefined && ttl > 0
  return {
    instance,
    replacesOtherAddress: options.host === undefined && !hasAddressFilter(options),
    ...(mayCollide && { fallbackId: `${id}:${host}${instance.port === port ? '' : `:${instance.port}`}` }),
    exposedPort,
    check: resolvedCheck,
    checkedElsewhere,
    initialStatus:
      resolvedCheck?.initialStatus ?? (checkedElsewhere ? (options.initialStatus ?? 'critical') : 'passing'),
    ...(options.host === undefined
      ? { follows: { interface: options.interface, subnet: options.subnet, check: checkOptions } }
      : {}),
  }
}

/** Returns the service with this machine's new address, or undefined if its address need not change. */
export function withUpdatedAddress(service: Service, log: AgentLog): Service | undefined {
  const { follows, check } = service
  const host = follows && replacementAddress(service.instance.host, follows)
  if (host === undefined) return undefined
  const instance = { ...service.instance, host }
  log.info(
    { from: service.instance.host },
    `the address of this machine has changed: registering ${describeInstance(instance)}`,
  )
  return {
    ...service,
    instance,
    check: check && follows?.check && { ...check, target: resolveCheck(follows.check, instance).target },
  }
}

/** The `name/id` string that identifies an instance within one agent. It is not a key in the store. */
export function keyOfInstance({ name, id }: Pick<ServiceInstance, 'name' | 'id'>): string {
  return `${name}/${id}`
}

/** Formats an instance for log and error messages. */
export function describeInstance(instance: ServiceInstance): string {
  return `${keyOfInstance(instance)} at ${formatAddress(instance)}`
}
