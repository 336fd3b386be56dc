/**
 * Options of finding the other members at the first start, other than by `--initial-cluster`.
 */
import type { Option } from '../option.ts'

export const DISCOVERY_ROWS = {
  discovery: {
    flag: 'discovery',
    kind: 'text',
    group: 'Discovery',
    placeholder: 'URL',
    fallback: '',
    scope: 'member',
    help: 'The URL of a discovery token, through which the first members find each other: /v2/keys/_etcd/registry/TOKEN of any etcd or muster. Ignored once there is data.',
  },
  discoveryFallback: {
    flag: 'discovery-fallback',
    kind: 'choice',
    group: 'Discovery',
    placeholder: 'WHAT',
    fallback: 'proxy',
    choices: ['proxy', 'exit'],
    scope: 'member',
    help: 'What to do when the cluster of --discovery is already full: become a proxy for it, or exit.',
  },
  discoveryProxy: {
    flag: 'discovery-proxy',
    kind: 'text',
    group: 'Discovery',
    placeholder: 'URL',
    fallback: '',
    scope: 'member',
    help: 'The HTTP proxy through which to reach the URL of --discovery.',
  },
  discoverySrv: {
    flag: 'discovery-srv',
    kind: 'text',
    group: 'Discovery',
    placeholder: 'DOMAIN',
    fallback: '',
    scope: 'member',
    help: 'The DNS domain whose SRV records _etcd-server._tcp and _etcd-server-ssl._tcp list the first members. Ignored once there is data.',
  },
  discoverySrvName: {
    flag: 'discovery-srv-name',
    kind: 'text',
    group: 'Discovery',
    placeholder: 'SUFFIX',
    fallback: '',
    scope: 'member',
    help: 'A suffix for the service names that --discovery-srv looks up, added with a hyphen.',
  },
} as const satisfies Readonly<Record<string, Option>>
