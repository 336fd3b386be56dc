/**
 * Converts a service instance to Consul's JSON formats.
 *
 * Consul has nodes with services on them, and checks for both. Here the node is the machine of the proxy or registrator that registered the
 * instance, or else the instance's host. Each instance has exactly one check, which carries its status.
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
  const service = Object.assign(serviceEntry(details.instance), indexesOf(details))
  return { Node: nodeEntry(details), Service: service, Checks: [checkEntry(details)] }
}

/** Builds an entry of `/v1/agent/services`. */
export function serviceEntry(instance: ServiceInstance): object {
  const { name, tags, host, port, attrs, weight } = instance
  return {
    ID: consulId(instance),
    Service: name,
    Tags: tags,
    Address: host,
    TaggedAddresses: taggedAddressesOf(instance),
    Meta: attrs,
    Port: port,
    Weights: { Passing: weight, Warning: weight },
    EnableTagOverride: false,
    Proxy: NO_PROXY,
    Connect: {},
  }
}

/** Builds an entry of `/v1/catalog/service/NAME`. */
export function catalogEntry(details: InstanceDetails): object {
  const { name, tags, host, port, attrs, weight } = details.instance
  return {
    ID: nodeId(details.instance),
    Node: nodeName(details.instance),
    Address: host,
    Datacenter: details.datacenter,
    TaggedAddresses: {},
    NodeMeta: {},
    ServiceKind: '',
    ServiceID: consulId(details.instance),
    ServiceName: name,
    ServiceTags: tags,
    ServiceAddress: host,
    ServiceTaggedAddresses: taggedAddressesOf(details.instance),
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
  return { ID: nodeId(instance), ...node, TaggedAddresses: {}, Meta: {}, ...indexesOf(details) }
}

/** Builds an entry of `/v1/health/state/STATE` and `/v1/health/checks/NAME`. */
export function checkEntry(details: InstanceDetails): object {
  const { instance } = details
  const { name, status, since, reason = '', check = `Service '${name}' check` } = instance
  const isDrained = status === 'draining'
  const identity = isDrained ? maintenanceIdentity(instance) : { CheckID: `service:${consulId(instance)}`, Name: check }
  const sinceText = since === '' ? '' : `${status} since ${since}`
  return {
    ...checkOwnerFields(instance),
    ...identity,
    Status: consulStatus(instance),
    // Consul has the reason for maintenance in the notes, and no field for a time.
    ...(isDrained ? { Notes: reason, Output: sinceText } : { Notes: sinceText, Output: reason }),
    Type: isDrained ? 'maintenance' : 'ttl',
    Definition: {},
    // Traefik reloads when the list of checks differs. The index makes it differ for a new port too.
    ...indexesOf(details),
  }
}

/** The fields that say which instance a check belongs to. */
export function checkOwnerFields(instance: ServiceInstance): object {
  const { name, tags } = instance
  return { Node: nodeName(instance), ServiceID: consulId(instance), ServiceName: name, ServiceTags: tags }
}

export function maintenanceIdentity(instance: ServiceInstance): { readonly CheckID: string; readonly Name: string } {
  return { CheckID: `_service_maintenance:${consulId(instance)}`, Name: 'Service Maintenance Mode' }
}

/** The id under which a program registered at a proxy, which is unique only on its node. */
export function consulId({ id, node }: ServiceInstance): string {
  return node !== undefined && id.startsWith(`${node}:`) ? id.slice(node.length + 1) : id
}

export function nodeName({ node, agent, host }: ServiceInstance): string {
  return node ?? (agent || host)
}

/** Traefik tells the health of instances apart by this and `consulId`. */
function nodeId({ node = '' }: ServiceInstance): string {
  return node
}

function taggedAddressesOf({ taggedAddresses = {} }: ServiceInstance): object {
  const entries = Object.entries(taggedAddresses)
  return Object.fromEntries(entries.map(([tag, { address, port }]) => [tag, { Address: address, Port: port }]))
}

const NO_PROXY = { MeshGateway: {}, Expose: {} }

function indexesOf({ listed }: InstanceDetails): object {
  return { CreateIndex: listed.createdIndex, ModifyIndex: listed.modifiedIndex }
}
