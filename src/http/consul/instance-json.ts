/**
 * Converts a service instance to Consul's JSON formats.
 *
 * Consul has nodes with services on them, and checks for both. Here the node is the registrator that registered the instance, or else the
 * instance's host. Each instance has exactly one check, which carries its status.
 */
import type { ServiceInstance } from '../../catalog/record.ts'
import type { ListedInstance } from './ports.ts'

/** An instance with its parsed record. */
export interface InstanceDetails {
  readonly listed: ListedInstance
  readonly instance: ServiceInstance
  readonly datacenter: string
}

/** Consul has no draining. Its maintenance mode is a critical check with a special id. */
export function consulStatus({ status }: Pick<ListedInstance, 'status'>): 'passing' | 'warning' | 'critical' {
  return status === 'draining' ? 'critical' : status
}

/** Builds an entry of `/v1/health/service/NAME`. */
export function healthEntry(details: InstanceDetails): object {
  const { id, name, tags, host, port, attrs, weight } = details.instance
  const service = {
    ID: id,
    Service: name,
    Tags: tags,
    Address: host,
    TaggedAddresses: {},
    Meta: attrs,
    Port: port,
    Weights: { Passing: weight, Warning: weight },
    EnableTagOverride: false,
    Proxy: NO_PROXY,
    Connect: {},
    ...indexesOf(details),
  }
  return { Node: nodeEntry(details), Service: service, Checks: [checkEntry(details)] }
}

/** Builds an entry of `/v1/catalog/service/NAME`. */
export function catalogEntry(details: InstanceDetails): object {
  const { id, name, tags, host, port, attrs, weight } = details.instance
  return {
    ID: '',
    Node: nodeName(details.instance),
    Address: host,
    Datacenter: details.datacenter,
    TaggedAddresses: {},
    NodeMeta: {},
    ServiceKind: '',
    ServiceID: id,
    ServiceName: name,
    ServiceTags: tags,
    ServiceAddress: host,
    ServiceTaggedAddresses: {},
    ServiceWeights: { Passing: weight, Warning: weight },
    ServiceMeta: attrs,
    ServicePort: port,
    ServiceEnableTagOverride: false,
    ServiceProxy: NO_PROXY,
    ServiceConnect: {},
    ...indexesOf(details),
  }
}

/** Builds an entry of `/v1/catalog/nodes`. */
export function nodeEntry(details: InstanceDetails): object {
  const { instance, datacenter } = details
  const node = { Node: nodeName(instance), Address: instance.host, Datacenter: datacenter }
  return { ID: '', ...node, TaggedAddresses: {}, Meta: {}, ...indexesOf(details) }
}

/** Builds an entry of `/v1/health/state/STATE` and `/v1/health/checks/NAME`. */
export function checkEntry(details: InstanceDetails): object {
  const { instance } = details
  const { id, name, tags, status, since, reason = '', check = `Service '${name}' check` } = instance
  const isDrained = status === 'draining'
  const identity = isDrained
    ? { CheckID: `_service_maintenance:${id}`, Name: 'Service Maintenance Mode' }
    : { CheckID: `service:${id}`, Name: check }
  const sinceText = since === '' ? '' : `${status} since ${since}`
  return {
    Node: nodeName(instance),
    ...identity,
    Status: consulStatus(instance),
    // Consul has the reason for maintenance in the notes, and no field for a time.
    ...(isDrained ? { Notes: reason, Output: sinceText } : { Notes: sinceText, Output: reason }),
    ServiceID: id,
    ServiceName: name,
    ServiceTags: tags,
    Type: isDrained ? 'maintenance' : 'ttl',
    Definition: {},
    // Traefik reloads when the list of checks differs. The index makes it differ for a new port too.
    ...indexesOf(details),
  }
}

export function nodeName({ agent, host }: ServiceInstance): string {
  return agent || host
}

const NO_PROXY = { MeshGateway: {}, Expose: {} }

function indexesOf({ listed }: InstanceDetails): object {
  return { CreateIndex: listed.createdIndex, ModifyIndex: listed.modifiedIndex }
}
