/**
 * An instance in Consul's words. Pure.
 *
 * Owns: where each field goes. Consul has nodes with services on them, and checks for both. Here the node is the registrator that registers
 * an instance, or else its host, and each instance has exactly one check, which carries its status.
 */
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ListedInstance } from './ports.ts'

/** An instance with its record read. */
export interface Shown {
  readonly listed: ListedInstance
  readonly instance: ServiceInstance
  readonly datacenter: string
}

/** Consul has no draining. Its maintenance mode is a critical check with a special id. */
export function consulStatus({ status }: Pick<ListedInstance, 'status'>): 'passing' | 'warning' | 'critical' {
  return status === 'draining' ? 'critical' : status
}

/** Of `/v1/health/service/NAME`. */
export function healthEntry(shown: Shown): object {
  const { id, name, tags, host, port, attrs, weight } = shown.instance
  const service = {
    ...{ ID: id, Service: name, Tags: tags, Address: host, TaggedAddresses: {}, Meta: attrs, Port: port },
    ...{ Weights: { Passing: weight, Warning: weight }, EnableTagOverride: false, Proxy: NO_PROXY, Connect: {} },
    ...indexesOf(shown),
  }
  return { Node: nodeEntry(shown), Service: service, Checks: [checkEntry(shown)] }
}

/** Of `/v1/catalog/service/NAME`. */
export function catalogEntry(shown: Shown): object {
  const { id, name, tags, host, port, attrs, weight } = shown.instance
  return {
    ...{ ID: '', Node: nodeName(shown.instance), Address: host, Datacenter: shown.datacenter },
    ...{ TaggedAddresses: {}, NodeMeta: {}, ServiceKind: '', ServiceID: id, ServiceName: name, ServiceTags: tags },
    ...{ ServiceAddress: host, ServiceTaggedAddresses: {}, ServiceWeights: { Passing: weight, Warning: weight } },
    ...{ ServiceMeta: attrs, ServicePort: port, ServiceEnableTagOverride: false },
    ...{ ServiceProxy: NO_PROXY, ServiceConnect: {}, ...indexesOf(shown) },
  }
}

/** Of `/v1/catalog/nodes`. */
export function nodeEntry(shown: Shown): object {
  const { instance, datacenter } = shown
  const place = { Node: nodeName(instance), Address: instance.host, Datacenter: datacenter }
  return { ID: '', ...place, TaggedAddresses: {}, Meta: {}, ...indexesOf(shown) }
}

/** Of `/v1/health/state/STATE` and `/v1/health/checks/NAME`. */
export function checkEntry(shown: Shown): object {
  const { instance } = shown
  const { id, name, tags, status, since, reason = '', check = `Service '${name}' check` } = instance
  const isDrained = status === 'draining'
  const what = isDrained
    ? { CheckID: `_service_maintenance:${id}`, Name: 'Service Maintenance Mode' }
    : { CheckID: `service:${id}`, Name: check }
  const sinceText = since === '' ? '' : `${status} since ${since}`
  return {
    ...{ Node: nodeName(instance), ...what, Status: consulStatus(instance) },
    // Consul has the reason for maintenance in the notes, and no field for a time.
    ...(isDrained ? { Notes: reason, Output: sinceText } : { Notes: sinceText, Output: reason }),
    ...{ ServiceID: id, ServiceName: name, ServiceTags: tags, Type: isDrained ? 'maintenance' : 'ttl', Definition: {} },
    // Traefik reloads when the list of checks differs. The index makes it differ for a new port too.
    ...indexesOf(shown),
  }
}

export function nodeName({ agent, host }: ServiceInstance): string {
  return agent || host
}

const NO_PROXY = { MeshGateway: {}, Expose: {} }

function indexesOf({ listed }: Shown): object {
  return { CreateIndex: listed.createdIndex, ModifyIndex: listed.modifiedIndex }
}
