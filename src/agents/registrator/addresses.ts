/**
 * Lists a container's ports, published or not, and finds the address and port at which clients reach each.
 */
import { type HostPort, isPort, parseAddress } from '../../catalog/names.ts'
import type { Container, PortBinding } from './container.ts'

export interface AddressRules {
  /** The address to register for all published ports. If empty, the bound address is used, or this machine's for a wildcard binding. */
  readonly ip: string
  /** This machine's address. */
  readonly ownAddress: string
  /** This machine's IPv6 address, for ports bound to `::`. Empty if it has none. */
  readonly ownIpv6Address?: string
  /** Register the container's own address and ports instead of the published ones. */
  readonly internal: boolean
  /** The name of a container label that holds the address. Empty if not used. */
  readonly ipLabel: string
}

export interface ContainerPort {
  /** The port number inside the container. */
  readonly exposed: number
  readonly proto: 'tcp' | 'udp'
  readonly hostIp: string
  /** 0 if the port is not published. */
  readonly hostPort: number
  /** The port is reached at the container's own address without being published, as in a macvlan network. */
  readonly isDirect: boolean
}

/** Network modes in which Docker reports for every exposed port whether it is published. */
const BRIDGE_MODES = new Set(['', 'default', 'bridge', 'nat', 'none', 'private', 'pasta', 'slirp4netns'])
/** Swarm networks for published ports and outgoing traffic. Clients do not reach a service at its address there. */
const SWARM_INTERNAL_NETWORKS = new Set(['ingress', 'docker_gwbridge'])

export function portsOf({ Config, HostConfig, NetworkSettings }: Container): readonly ContainerPort[] {
  const mode = HostConfig?.NetworkMode ?? ''
  // A container that shares the network of the host or of another container publishes no ports.
  const sharesNetwork = mode === 'host' || mode.startsWith('container:')
  const ports = new Map<string, { readonly binding: PortBinding | undefined; readonly isDirect: boolean }>()
  for (const port of Object.keys(Config?.ExposedPorts ?? {})) {
    const binding = sharesNetwork ? { HostIp: '', HostPort: port.split('/')[0] ?? '' } : undefined
    ports.set(port, { binding, isDirect: !sharesNetwork && !BRIDGE_MODES.has(mode.split(':')[0] ?? '') })
  }
  for (const [port, published] of Object.entries(NetworkSettings?.Ports ?? {})) {
    ports.set(port, { binding: published?.[0] ?? ports.get(port)?.binding, isDirect: false })
  }
  return [...ports]
    .map(([port, { binding, isDirect }]): ContainerPort => {
      const [exposed, proto] = port.split('/')
      const { HostIp: hostIp = '', HostPort: hostPort = '' } = binding ?? {}
      return {
        exposed: Number(exposed),
        proto: proto === 'udp' ? 'udp' : 'tcp',
        hostIp,
        hostPort: Number(hostPort),
        isDirect,
      }
    })
    .sort((a, b) => a.exposed - b.exposed || (a.proto < b.proto ? -1 : 1))
}

/**
 * Returns the address at which clients reach a port, or undefined if there is none.
 * @param networkOwner The container whose network this one shares (`--net=container:…`), if any.
 */
export function addressAt(
  container: Container,
  port: ContainerPort,
  rules: AddressRules,
  networkOwner: Container | undefined,
): HostPort | undefined {
  const number = rules.internal || port.isDirect ? port.exposed : port.hostPort
  const labelled = rules.ipLabel === '' ? '' : (container.Config?.Labels?.[rules.ipLabel] ?? '')
  const configuredAddress =
    labelled || (networkOwner === undefined && !rules.internal && !port.isDirect ? rules.ip : '')
  const host =
    configuredAddress === '' ? hostOf(container, port, rules, networkOwner) : configuredAddress.replace(/\/\d+$/, '')
  // A port in the configured address takes precedence.
  const hostAndPort = configuredAddress === '' ? undefined : parseAddress(host)
  const address = hostAndPort ?? { host: host.replace(/^\[(.*)\]$/, '$1'), port: number }
  return address.host === '' || !isPort(address.port) ? undefined : address
}

function hostOf(
  container: Container,
  port: ContainerPort,
  rules: AddressRules,
  networkOwner: Container | undefined,
): string {
  if (networkOwner !== undefined) return containerAddressOf(networkOwner, rules)
  if (rules.internal || port.isDirect) return containerAddressOf(container, rules)
  if (/^(|0\.0\.0\.0)$/.test(port.hostIp)) return rules.ownAddress
  return port.hostIp === '::' ? rules.ownIpv6Address || rules.ownAddress : port.hostIp
}

/** A container's own address, which is the machine's on the host's network. */
function containerAddressOf({ HostConfig, NetworkSettings }: Container, { ip, ownAddress }: AddressRules): string {
  const mode = HostConfig?.NetworkMode ?? ''
  if (mode === 'host') return ip || ownAddress
  const networks = Object.entries(NetworkSettings?.Networks ?? {})
  const ranked = [
    NetworkSettings?.Networks?.[mode],
    NetworkSettings,
    ...networks.filter(([name]) => !SWARM_INTERNAL_NETWORKS.has(name)).map(([, network]) => network),
    ...networks.map(([, network]) => network),
  ]
  const v4 = ranked.find((network) => (network?.IPAddress ?? '') !== '')?.IPAddress
  return v4 ?? ranked.find((network) => (network?.GlobalIPv6Address ?? '') !== '')?.GlobalIPv6Address ?? ''
}
