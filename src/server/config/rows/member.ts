/**
 * Options of this member and of the clients that it serves.
 */
import { optionGroup } from '../option.ts'

export const MEMBER_ROWS = optionGroup('Member', {
  name: {
    flag: 'name',
    kind: 'name',
    placeholder: 'NAME',
    defaultValue: 'default',
    help: "This member's name, as in --initial-cluster.",
  },
  dataDir: {
    flag: 'data-dir',
    kind: 'text',
    placeholder: 'DIR',
    defaultValue: '',
    defaultNote: 'NAME.etcd',
    help: "The directory for this member's data. musterd makes it with mode 0700, and only one process can use it at a time.",
  },
  damagedData: {
    flag: 'damaged-data',
    kind: 'choice',
    placeholder: 'WHAT',
    defaultValue: 'stop',
    choices: ['stop', 'rejoin', 'use'],
    help: 'What to do when data are damaged or lost at startup. stop: exit, and say what is wrong. rejoin: get everything again from the other members; you may leave this on. use: continue with what can still be read, in a cluster of one. Intact data are never touched.',
  },
  walDir: {
    flag: 'wal-dir',
    kind: 'text',
    placeholder: 'DIR',
    defaultValue: '',
    defaultNote: 'member/wal in the data directory',
    help: "Where etcd kept its log. musterd reads the log when it takes over etcd's data, and never writes there: all its own data are in --data-dir.",
  },
  leaveApi3Keys: {
    flag: 'leave-api3-keys',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: "Start on an etcd's data directory even if it also holds keys of etcd's v3 API, and leave those keys behind. Without this, musterd refuses such a directory.",
  },
  listenClientUrls: {
    flag: 'listen-client-urls',
    kind: 'urls',
    placeholder: 'URLS',
    defaultValue: 'http://localhost:2379',
    defaultNote: 'http://localhost:2379, and http://localhost:4001 when that port is free',
    help: 'Where this member serves clients: a comma-separated list of http://ADDRESS:PORT or https://ADDRESS:PORT. ADDRESS is an IP address, localhost or a host name of this machine. An http and an https URL may share a port.',
  },
  advertiseClientUrls: {
    flag: 'advertise-client-urls',
    kind: 'urls',
    placeholder: 'URLS',
    defaultValue: 'http://localhost:2379',
    help: 'The URLs at which clients reach this member. /v2/members lists them. Required with --listen-client-urls.',
  },
  cors: {
    flag: 'cors',
    kind: 'list',
    placeholder: 'ORIGINS',
    defaultValue: '',
    help: 'The web sites whose pages may call the API from a browser: a comma-separated list of origins, or * for all. Write an origin as browsers send it: http://host:port, without a slash at the end.',
  },
  hostWhitelist: {
    flag: 'host-whitelist',
    kind: 'list',
    placeholder: 'HOSTS',
    defaultValue: '',
    defaultNote: 'any, except for browsers without a login',
    help: 'The host names that clients may use in requests without TLS: a comma-separated list, or * for all. This keeps out web pages that point a DNS name of their own at this member. Without it, a browser without a login must use an IP address, localhost, the name of the machine, an advertised name or a name in the certificate.',
  },
  listenMetricsUrls: {
    flag: 'listen-metrics-urls',
    kind: 'urls',
    placeholder: 'URLS',
    defaultValue: '',
    help: 'Further URLs that serve /metrics and /health: a comma-separated list, as for --listen-client-urls.',
  },
  console: {
    flag: 'console',
    kind: 'choice',
    choices: ['on', 'read-only', 'off'],
    placeholder: 'MODE',
    defaultValue: 'on',
    help: 'The web console at /muster/console/ of the client URLs: on, read-only (its pages cannot change anything) or off.',
  },
  legacyEndpoints: {
    flag: 'legacy-endpoints',
    kind: 'switch',
    placeholder: 'BOOL',
    defaultValue: 'false',
    help: 'Serve the endpoints of etcd 0.4 that etcd 2.0 dropped: /mod/v2/lock, /mod/v2/leader, /v2/leader and /v2/admin.',
  },
})
