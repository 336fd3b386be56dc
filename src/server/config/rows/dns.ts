/**
 * Options for the member's built-in DNS server. `src/agents/dns/settings.ts` parses their values.
 */
import { optionGroup } from '../option.ts'

export const DNS_ROWS = optionGroup('DNS', {
  listenDns: {
    flag: 'listen-dns',
    kind: 'text',
    placeholder: 'ADDRESSES',
    defaultValue: '',
    defaultNote: 'nowhere',
    help:
      'Where to serve DNS for registered services, over UDP and TCP: a comma-separated list of ADDRESS:PORT, port 53 where none is ' +
      'given. It needs no login, and shows what guests may read.',
  },
  dnsDomain: {
    flag: 'dns-domain',
    kind: 'text',
    placeholder: 'DOMAINS',
    defaultValue: 'muster',
    help: 'The DNS domains to answer for: a comma-separated list, such as muster,consul or skydns.local.',
  },
  dnsDatacenter: {
    flag: 'dns-datacenter',
    kind: 'name',
    placeholder: 'NAME',
    defaultValue: 'dc1',
    help: "The datacenter for clients of Consul: in names like web.service.dc1.consul, and in Consul's HTTP API.",
  },
  dnsForward: {
    flag: 'dns-forward',
    kind: 'text',
    placeholder: 'SERVERS',
    defaultValue: '',
    defaultNote: 'none: other names are refused',
    help: 'The upstream DNS servers for all other names: a comma-separated list. Only this machine and the clients of --dns-forward-for may use them.',
  },
  dnsForwardFor: {
    flag: 'dns-forward-for',
    kind: 'text',
    placeholder: 'SUBNETS',
    defaultValue: '',
    defaultNote: 'this machine only',
    help: 'Other clients whose queries are forwarded: a comma-separated list of subnets, or private for all private addresses.',
  },
  dnsMaxStaleMs: {
    flag: 'dns-max-stale',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '0',
    defaultNote: 'no limit',
    min: 0,
    max: 86_400_000,
    help: "Answer SERVFAIL while this member's data may be older than this, such as 10s, so that resolvers ask another member. Too low: names fail during an election. With any limit, they fail while the cluster has no majority.",
  },
})
