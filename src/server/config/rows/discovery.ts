/**
 * Options for discovering the other members at the first start, as alternatives to `--initial-cluster`.
 */
import { optionGroup } from '../option.ts'

export const DISCOVERY_ROWS = optionGroup('Discovery', {
  discovery: {
    flag: 'discovery',
    kind: 'text',
    placeholder: 'URL',
    defaultValue: '',
    help: 'The URL of a discovery token, through which the first members find each other: /v2/keys/_etcd/registry/TOKEN of any etcd or muster. Ignored once there is data.',
  },
  discoveryFallback: {
    flag: 'discovery-fallback',
    kind: 'choice',
    placeholder: 'WHAT',
    defaultValue: 'proxy',
    choices: ['proxy', 'exit'],
    help: 'What to do when the cluster of --discovery is already full: become a proxy for it, or exit.',
  },
  discoveryProxy: {
    flag: 'discovery-proxy',
    kind: 'text',
    placeholder: 'URL',
    defaultValue: '',
    help: 'The HTTP proxy through which to reach the URL of --discovery.',
  },
  discoverySrv: {
    flag: 'discovery-srv',
    kind: 'text',
    placeholder: 'DOMAIN',
    defaultValue: '',
    help: 'The DNS domain whose SRV records _etcd-server._tcp and _etcd-server-ssl._tcp list the first members. Ignored once there is data.',
  },
  discoverySrvName: {
    flag: 'discovery-srv-name',
    kind: 'text',
    placeholder: 'SUFFIX',
    defaultValue: '',
    help: 'A suffix for the service names that --discovery-srv looks up, added with a hyphen.',
  },
})
