/**
 * Consul's endpoints that describe the cluster: `/v1/agent/self`, `/v1/status/…` and `/v1/catalog/datacenters`.
 *
 * Like `/v2/members`, they need no authentication.
 */
import type { MemberJson } from '../../api.ts'
import type { MemberPort } from '../ports.ts'

export interface ConsulClusterInfo {
  readonly member: MemberPort
  readonly datacenter: string
  /** muster's own version. */
  readonly version: string
}

/** The function that builds each response body, by path below `/v1`. */
export const CLUSTER_ENDPOINTS: Readonly<Record<string, (info: ConsulClusterInfo) => unknown>> = {
  '/agent/self': agentSelf,
  '/catalog/datacenters': ({ datacenter }) => [datacenter],
  '/status/leader': ({ member }) => peerAddress(member.members().find(({ id }) => id === member.leader())),
  '/status/peers': ({ member }) => member.members().map(peerAddress),
}

/** Prometheus reads the datacenter from here. The Go client requires every top-level field to be an object. */
function agentSelf({ member, datacenter, version }: ConsulClusterInfo): object {
  const own = member.members().find(({ id }) => id === member.memberId)
  const name = own?.name ?? ''
  const [, host = '', port = '0'] = /^\[?(.*?)\]?:(\d+)$/.exec(peerAddress(own)) ?? []
  const identity = { Datacenter: datacenter, NodeName: name, NodeID: member.memberId }
  return {
    Config: { ...identity, Revision: '', Server: true, Version: version },
    Member: { Name: name, Addr: host, Port: Number(port), Tags: { dc: datacenter }, Status: 1 },
    Meta: {},
  }
}

/** Returns `host:port`, or an empty string if there is no such member. */
function peerAddress(member: MemberJson | undefined): string {
  return URL.parse(member?.peerURLs?.[0] ?? '')?.host ?? ''
}
