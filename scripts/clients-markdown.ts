/**
 * Results of real clients as tables.
 *
 * Owns: the words beside what passed. Leaves to others: which tests passed (`tests/clients/`), the page (`clients-matrix.ts`).
 */
import {
  CLIENTS,
  type ClientName,
  REGISTERING_CLIENTS,
  type RegisteringClientName,
  type Result,
  SECURE_CLIENTS,
  SETUPS,
  type SecureClientName,
} from '../tests/clients/results.ts'

/** Where each comes from, and what is tried. */
const ABOUT: Readonly<Record<ClientName, { readonly source: string; readonly what: string }>> = {
  etcdctl: {
    source: 'Debian `etcd-client`, `ETCDCTL_API=2`',
    what: 'every v2 command and output format, users, roles and passwords: output, errors and exit status equal to those on etcd 3.4',
  },
  'python-etcd': {
    source: 'Debian `python3-etcd`',
    what: 'keys, directories, TTL, watch, eternal watch, lock, election by lock, fail-over; auth with users and roles',
  },
  'node-etcd': {
    source: 'npm',
    what: 'keys, directories, watch, watcher and its resync, synchronous calls, fail-over',
  },
  Patroni: {
    source: 'Debian `patroni`, its `etcd:` section, two `postgresql` servers',
    what:
      'electing a primary that replicates; replacing it when it is killed, and taking it back as a replica (one and three members); ' +
      "keeping the primary when muster's leader is killed (three members)",
  },
}

/** How each reaches the cluster, and what is tried. */
const ABOUT_SECURE: Readonly<Record<SecureClientName, { readonly through: string; readonly what: string }>> = {
  'grpc-go': {
    through: '`muster ambassador --http`',
    what: "gRPC's interoperability tests of calls, streams, metadata, statuses, deadlines and cancellation; its health service with `--check grpc`",
  },
  'consul/api': {
    through: 'a member',
    what: 'catalog, health of a service, keys, blocking queries for both, refusals',
  },
  'go-kit': {
    through: 'a local proxy',
    what: 'the instancer of `sd/consul`: tags, instances that come and go',
  },
  viper: {
    through: 'a local proxy',
    what: 'the remote providers `consul` and `etcd`: reading and watching a document',
  },
  'etcd client/v2': {
    through: 'the members, with the token as its password',
    what: 'list of members, keys, directories, compare-and-swap, TTL and refresh, watch, refusals',
  },
}

/** The checks with which each registers. */
const CHECKS: Readonly<Record<RegisteringClientName, string>> = {
  'consul/api': 'TTL, with `UpdateTTL`; gRPC',
  'go-kit': 'TCP, with the registrar of `sd/consul`',
  'consul (npm)': 'HTTP and TTL on one instance',
  'python-consul2': 'TTL',
}

/** The tables, a row for each client. What did not pass is shown as such. */
export function renderClientsMatrix(results: readonly Result[]): string {
  const titleOf = (client: Result['client']): string => {
    const versions = new Set(results.filter((result) => result.client === client).map(({ version }) => version))
    return `${client} ${[...versions].join(', ')}`
  }
  const markOf = (client: Result['client'], setup: Result['setup']): string =>
    results.some((result) => result.client === client && result.setup === setup) ? '✓' : 'failed, or did not run'
  const matrix = table(
    ['Client', 'From', 'What', 'One member', 'Three members', 'TLS, one', 'TLS, three', 'Auth'],
    CLIENTS.map((client) => {
      const { source, what } = ABOUT[client]
      return [titleOf(client), source, what, ...SETUPS.map((setup) => markOf(client, setup))]
    }),
  )
  const secure = table(
    ['Client', 'Talks to', 'What', 'Passed'],
    SECURE_CLIENTS.map((client) => {
      const { through, what } = ABOUT_SECURE[client]
      return [titleOf(client), through, what, markOf(client, 'tokens')]
    }),
  )
  const registering = table(
    ['Client', 'Checks', 'Passed'],
    REGISTERING_CLIENTS.map((client) => [titleOf(client), CHECKS[client], markOf(client, 'registration')]),
  )
  return [
    matrix,
    "These libraries run against three members from `muster init`, with TLS and a service's token:\n",
    secure,
    "These libraries register at a local proxy of that cluster, with the proxy's token and with their own. They find each other and leave.\n" +
      'They stay registered when the proxy restarts or is killed, and when the leader is killed. A killed program turns critical:\n',
    registering,
  ].join('\n')
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |\n`
  return `${line(head)}${'|---'.repeat(head.length)}|\n${rows.map(line).join('')}`
}
