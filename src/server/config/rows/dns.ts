/**
 * Options for names of registered services, which a member answers itself. What the words mean is read by `src/agents/dns/settings.ts`.
 */
import type { Option } from '../option.ts'

export const DNS_ROWS = {
  listenDns: {
    flag: 'listen-dns',
    kind: 'text',
    group: 'DNS',
    placeholder: 'ADDRESSES',
    fallback: '',
    fallbackNote: 'nowhere',
    scope: 'member',
    help:
      'Where registered services are answered as names, over UDP and TCP: a comma-separated list of ADDRESS:PORT, port 53 where none is ' +
      'given. Anybody who reaches it is told what may be read without logging in.',
  },
  dnsDomain: {
    flag: 'dns-domain',
    kind: 'text',
    group: 'DNS',
    placeholder: 'DOMAINS',
    fallback: 'muster',
    scope: 'member',
    help: 'The domains of these names, with commas, as in muster,consul or skydns.local.',
  },
  dnsDatacenter: {
    flag: 'dns-datacenter',
    kind: 'name',
    group: 'DNS',
    placeholder: 'NAME',
    fallback: 'dc1',
    scope: 'member',
    help: "The datacenter for clients of Consul: in names like web.service.dc1.consul, and in Consul's HTTP API.",
  },
  dnsForward: {
    flag: 'dns-forward',
    kind: 'text',
    group: 'DNS',
    placeholder: 'SERVERS',
    fallback: '',
    fallbackNote: 'nobody: other names are refused',
    scope: 'member',
    help: 'Who is asked about other names, with commas, for clients with private addresses.',
  },
} as const satisfies Readonly<Record<string, Option>>
