/**
 * Translates a Consul registration into a service of `register/` and its checks, with Consul's defaults.
 */

import { isIP } from 'node:net'
import { RegisterError } from '../../catalog/errors.ts'
import { formatAddress, instanceId, isHost, parseAddress } from '../../catalog/names.ts'
import { makeInstance, type ServiceInstance } from '../../catalog/record.ts'
import { type CheckOptions, type HealthCheck, resolveCheck } from '../register/checks/check.ts'
import { splitGrpcTarget } from '../register/checks/grpc-target.ts'
import type { CheckResult } from '../register/checks/result.ts'
import { resolveService, type Service } from '../register/service.ts'
import { type CheckBody, parseServiceBody, type ServiceBody } from './body.ts'
import { quote, Refusal } from './refusal.ts'

/** Consul's values. */
const INTERVAL_MS_MIN = 1_000
const TIMEOUT_MS_DEFAULT = 10_000

/** `0.0.0.0` or `::`, which programs take from their listener by mistake. */
const ANY_ADDRESS = /^(0\.0\.0\.0|[0:]+)$/

/** The machine on which a program runs. */
export interface Machine {
  /** Its name in the catalog. */
  readonly node: string
  /** The address of an instance that gives none. Default: that of `muster register`. */
  readonly address: string | undefined
  /** It is not the proxy's own machine, and `address` is where its requests come from. */
  readonly isRemote: boolean
}

export interface CheckDefinition {
  readonly id: string
  readonly name: string
  readonly notes: string
  readonly initialStatus: CheckResult['status']
  readonly deregisterAfterMs: number | undefined
  /** For a check that the program renews by heartbeats. */
  readonly ttlMs?: number
  /** For a check that the proxy runs. `host` is the one that the registration names. */
  readonly probe?: HealthCheck & { readonly host: string }
}

export interface Definition {
  /** The id that the program knows. It is unique only on its machine. */
  readonly id: string
  readonly service: Service
  readonly checks: readonly CheckDefinition[]
}

/** @param ttl Whole seconds for which the instance's keys last. @throws Refusal */
export function parseDefinition(text: string, machine: Machine, ttl: number): Definition {
  const body = parseServiceBody(text)
  const id = body.ID ?? body.Name
  // Some clients send a check with only its defaults when they mean none. Consul ignores that too.
  const given = [body.Check ?? {}, ...body.Checks].filter((check) => Object.keys(check).length > 0)
  try {
    const service = serviceOf(body, id, machine, ttl)
    const checks = given.map((check, at): CheckDefinition => {
      return {
        id: check.CheckID ?? (given.length > 1 ? `service:${id}:${at + 1}` : `service:${id}`),
        name: check.Name ?? `Service '${body.Name}' check`,
        notes: check.Notes ?? '',
        initialStatus: check.Status ?? 'critical',
        deregisterAfterMs: check.DeregisterCriticalServiceAfter || undefined,
        ...methodOf(check, service.instance, machine),
      }
    })
    if (new Set(checks.map((check) => check.id)).size < checks.length)
      throw new Refusal('invalid', 'two checks have the same CheckID: give each its own')
    return { id, service, checks }
  } catch (error) {
    throw error instanceof RegisterError ? new Refusal('invalid', error.message) : error
  }
}

function serviceOf(body: ServiceBody, id: string, { node, address }: Machine, ttl: number): Service {
  const host = body.Address ?? address
  const weight = body.Weights?.Passing
  const options = { name: body.Name, id: `${node}:${id}`, port: body.Port, tags: body.Tags, attrs: body.Meta }
  const service = resolveService({ ...options, ...(host && { host }), ...(weight && { weight }) }, ttl)
  const { instance } = service
  if (!isHost(instance.host)) throw new Refusal('invalid', `Address: ${quote(instance.host)} is not a host`)
  if (ANY_ADDRESS.test(instance.host))
    throw new Refusal('invalid', `Address: callers cannot connect to ${instance.host}: give this machine's own`)
  const tagged = Object.entries(body.TaggedAddresses ?? {}).map(([tag, { Address, Port }]) => [
    tag,
    { address: Address, port: Port },
  ])
  return {
    instance: makeInstance({ ...instance, node, taggedAddresses: Object.fromEntries(tagged) }),
    // Cloned machines may have the same name.
    fallbackId: instanceId(`${instance.id}:${formatAddress(instance)}`),
    exposedPort: service.exposedPort,
    check: undefined,
    checkedElsewhere: true,
    initialStatus: 'critical',
  }
}

function methodOf(
  check: CheckBody,
  instance: ServiceInstance,
  machine: Machine,
): Pick<CheckDefinition, 'ttlMs' | 'probe'> {
  if ([check.HTTP, check.TCP, check.GRPC, check.TTL].filter(Boolean).length !== 1)
    throw new Refusal('invalid', 'a check needs exactly one of HTTP, TCP, GRPC and TTL')
  if (check.TTL) return { ttlMs: check.TTL }
  if (!check.Interval) throw new Refusal('invalid', 'an HTTP, TCP or GRPC check needs an Interval')
  // Connect to a remote caller by its address. Otherwise it could later point its name at the proxy's own machine.
  const { host, ...target } = targetOf(check, machine.isRemote ? machine.address : undefined)
  const options = {
    ...target,
    interval: Math.max(INTERVAL_MS_MIN, check.Interval) / 1000,
    timeout: (check.Timeout || TIMEOUT_MS_DEFAULT) / 1000,
    rise: check.SuccessBeforePassing ?? 1,
    fall: check.FailuresBeforeCritical ?? 1,
  }
  return { probe: { ...resolveCheck(options, instance), host } }
}

/** @param pinnedHost Connect there, instead of to the host that the check names. */
function targetOf(check: CheckBody, pinnedHost: string | undefined): CheckOptions & { readonly host: string } {
  if (check.HTTP !== undefined) return httpTargetOf(check, URL.parse(check.HTTP), pinnedHost)
  const { address, service } = splitGrpcTarget(check.TCP ?? check.GRPC ?? '')
  // As in Go, an address without a host is on the same machine.
  const named = parseAddress(address.replace(/^:/, `${pinnedHost ?? 'localhost'}:`))
  if (named === undefined) throw new Refusal('invalid', 'the target of a TCP or GRPC check must be HOST:PORT')
  const { host, port } = named
  const destination = formatAddress({ host: pinnedHost ?? host, port })
  if (check.TCP !== undefined) return { host, tcp: destination }
  if (check.GRPCUseTLS !== true) return { host, grpc: `${destination}/${service}` }
  const tls = tlsOf(check, host)
  if (Object.keys(tls).length === 0)
    throw new Refusal('invalid', 'GRPCUseTLS with an IP address needs TLSServerName or TLSSkipVerify')
  return { host, grpc: `${destination}/${service}`, ...tls }
}

function httpTargetOf(check: CheckBody, url: URL | null, pinnedHost: string | undefined): ReturnType<typeof targetOf> {
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw new Refusal('invalid', 'the target of an HTTP check must be a URL with http or https')
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1')
  const given = Object.entries(check.Header ?? {}).map(([name, values]) => [name, values.join(', ')])
  const headers = { host: url.host, ...Object.fromEntries(given) }
  if (pinnedHost !== undefined) url.hostname = isIP(pinnedHost) === 6 ? `[${pinnedHost}]` : pinnedHost
  const tls = url.protocol === 'https:' ? tlsOf(check, host) : {}
  return { host, http: url.href, headers, ...(check.Method && { method: check.Method }), ...tls }
}

function tlsOf({ TLSServerName, TLSSkipVerify }: CheckBody, host: string): CheckOptions {
  const serverName = TLSServerName ?? host
  return { ...(isIP(serverName) === 0 && { serverName }), ...(TLSSkipVerify && { skipVerify: true }) }
}
