/**
 * The cluster in Consul's words: `/v1/agent/self`, `/v1/status/…` and `/v1/catalog/datacenters`.
 *
 * Owns: these four answers. Like `/v2/members`, they need no login.
 */
import type { MemberJson } from '../../api.ts'
import type { MemberPort } from '../ports.ts'

export interface ClusterFacts {
  readonly member: MemberPort
  readonly datacenter: string
  /** muster's own. */
  readonly version: string
}

/** By path below `/v1`. */
export const CLUSTER_ANSWERS: Readonly<Record<string, (facts: ClusterFacts) => unknown>> = {
  '/agent/self': self,
  '/catalog/datacenters': ({ datacenter }) => [datacenter],
  '/status/leader': ({ member }) => peerAddress(member.members().find(({ id }) => id === member.leader())),
  '/status/peers': ({ member }) => member.members().map(peerAddress),
}

/** Prometheus takes the datacenter from here. Go's client wants an object under every name. */
function self({ member, datacenter, version }: ClusterFacts): object {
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

/** `host:port`; empty for nobody. */
function peerAddress(member: MemberJson | undefined): string {
  return URL.parse(member?.peerURLs?.[0] ?? '')?.host ?? ''
}
