/**
 * Where a container's ports can be reached. Pure.
 *
 * Owns: which ports there are, published or not, and the address and port that others use for each. Leaves to others: what is
 * registered there (metadata).
 */
import { type HostPort, isPort, parseAddress } from '../../catalog/names.ts'
import type { Container, PortBinding } from './container.ts'

export interface AddressRules {
  /** For published ports, whatever address they are bound to; empty: that one, or this machine's for all addresses. */
  readonly ip: string
  readonly ownAddress: string
  /** This machine's IPv6 address, for ports that are bound to no other; empty: it has none. */
  readonly ownAddress6?: string
  /** Register the container's own address and ports instead of the published ones. */
  readonly internal: boolean
  /** A label that holds the address; empty: none. */
  readonly ipLabel: string
}

export interface Port {
  readonly exposed: number
  readonly proto: 'tcp' | 'udp'
  readonly hostIp: string
  /** 0: not published. */
  readonly hostPort: number
  /** Reached at the container's own address, as in a macvlan, where nothing is published. */
  readonly isOwn: boolean
}

/** Networks in which Docker says of every exposed port whether it is published. */
const BRIDGES = new Set(['', 'default', 'bridge', 'nat', 'none', 'private', 'pasta', 'slirp4netns'])
/** Networks of a swarm that carry what was published, or what goes out: nobody finds a service there. */
const CARRIERS = new Set(['ingress', 'docker_gwbridge'])

export function portsOf({ Config, HostConfig, NetworkSettings }: Container): readonly Port[] {
  const mode = HostConfig?.NetworkMode ?? ''
  // Nothing is published where the host's network, or another container's, is used as it is.
  const isShared = mode === 'host' || mode.startsWith('container:')
  const ports = new Map<string, { readonly binding: PortBinding | undefined; readonly isOwn: boolean }>()
  for (const port of Object.keys(Config?.ExposedPorts ?? {})) {
    const binding = isShared ? { HostIp: '', HostPort: port.split('/')[0] ?? '' } : undefined
    ports.set(port, { binding, isOwn: !isShared && !BRIDGES.has(mode.split(':')[0] ?? '') })
  }
  for (const [port, published] of Object.entries(NetworkSettings?.Ports ?? {})) {
    ports.set(port, { binding: published?.[0] ?? ports.get(port)?.binding, isOwn: false })
  }
  return [...ports]
    .map(([port, { binding, isOwn }]): Port => {
      const [exposed, proto] = port.split('/')
      const { HostIp: hostIp = '', HostPort: hostPort = '' } = binding ?? {}
      return {
        ...{ exposed: Number(exposed), proto: proto === 'udp' ? 'udp' : 'tcp' },
        ...{ hostIp, hostPort: Number(hostPort), isOwn },
      }
    })
    .sort((a, b) => a.exposed - b.exposed || (a.proto < b.proto ? -1 : 1))
}

/**
 * Where others reach a port; undefined: nowhere.
 * @param linked the container whose network this one shares (`--net=container:…`), where that is so
 */
export function addressAt(
  container: Container,
  port: Port,
  rules: AddressRules,
  linked: Container | undefined,
): HostPort | undefined {
  const number = rules.internal || port.isOwn ? port.exposed : port.hostPort
  const labelled = rules.ipLabel === '' ? '' : (container.Config?.Labels?.[rules.ipLabel] ?? '')
  const given = labelled || (linked === undefined && !rules.internal && !port.isOwn ? rules.ip : '')
  const host = given === '' ? hostOf(container, port, rules, linked) : given.replace(/\/\d+$/, '')
  // Somebody wrote a port there, and means it.
  const whole = given === '' ? undefined : parseAddress(host)
  const address = whole ?? { host: host.replace(/^\[(.*)\]$/, '$1'), port: number }
  return address.host === '' || !isPort(address.port) ? undefined : address
}

function hostOf(container: Container, port: Port, rules: AddressRules, linked: Container | undefined): string {
  if (linked !== undefined) return ownOf(linked, rules)
  if (rules.internal || port.isOwn) return ownOf(container, rules)
  if (/^(|0\.0\.0\.0)$/.test(port.hostIp)) return rules.ownAddress
  return port.hostIp === '::' ? rules.ownAddress6 || rules.ownAddress : port.hostIp
}

/** A container's own address, which is the machine's on the host's network. */
function ownOf({ HostConfig, NetworkSettings }: Container, { ip, ownAddress }: AddressRules): string {
  const mode = HostConfig?.NetworkMode ?? ''
  if (mode === 'host') return ip || ownAddress
  const ends = Object.entries(NetworkSettings?.Networks ?? {})
  const ranked = [
    NetworkSettings?.Networks?.[mode],
    NetworkSettings,
    ...ends.filter(([name]) => !CARRIERS.has(name)).map(([, end]) => end),
    ...ends.map(([, end]) => end),
  ]
  const v4 = ranked.find((end) => (end?.IPAddress ?? '') !== '')?.IPAddress
  return v4 ?? ranked.find((end) => (end?.GlobalIPv6Address ?? '') !== '')?.GlobalIPv6Address ?? ''
}
