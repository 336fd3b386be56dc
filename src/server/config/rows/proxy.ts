/**
 * Options for proxy mode, in which the process stores no keys and forwards requests to a cluster.
 */
import { optionGroup } from '../option.ts'

export const PROXY_ROWS = optionGroup('Proxy', {
  proxy: {
    flag: 'proxy',
    kind: 'choice',
    placeholder: 'MODE',
    defaultValue: 'off',
    choices: ['off', 'on', 'readonly'],
    help: 'Run as a member (off), as a proxy for the members (on), or as a proxy that passes on reads only (readonly). With on, it also takes registrations from clients of Consul, and saves them in its data directory. A data directory that was used by a member or a proxy stays in that role, whatever this option says; with readonly, that of a member is refused.',
  },
  proxyConnection: {
    flag: 'proxy-connection',
    kind: 'text',
    placeholder: 'FILE',
    defaultValue: '',
    help: 'A connection file. The proxy finds the members at its endpoints and trusts its CA, so it needs no peer port. Requests without a login get its token, and the proxy then listens on loopback only.',
  },
  proxyFailureWaitMs: {
    flag: 'proxy-failure-wait',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '5000',
    min: 0,
    max: 3_600_000,
    help: 'How long the proxy skips a member that it could not reach. Too low: requests wait for dead members.',
  },
  proxyRefreshIntervalMs: {
    flag: 'proxy-refresh-interval',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '30000',
    min: 100,
    max: 86_400_000,
    help: 'How often the proxy asks for the list of members. Too high: new members get no requests for that long.',
  },
  proxyDialTimeoutMs: {
    flag: 'proxy-dial-timeout',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '1000',
    min: 0,
    max: 600_000,
    help: 'The timeout for connecting to a member. 0: as long as the system allows.',
  },
  proxyWriteTimeoutMs: {
    flag: 'proxy-write-timeout',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '5000',
    min: 0,
    max: 600_000,
    help: 'The timeout for sending a request to a member. 0: no limit.',
  },
  proxyReadTimeoutMs: {
    flag: 'proxy-read-timeout',
    kind: 'integer',
    placeholder: 'MS',
    unit: 'milliseconds',
    defaultValue: '0',
    min: 0,
    max: 86_400_000,
    help: 'The timeout for the next bytes of an answer from a member. 0: no limit, which watches need.',
  },
})
