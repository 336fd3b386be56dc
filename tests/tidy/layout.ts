/**
 * The import rules of the architecture as data, with every exception and its reason.
 *
 * `imports.test.ts` enforces the rules, and quotes any rule that is violated.
 */

/** One row. Entries are folders (`src/raft/`) or files; a folder may always import itself. */
export interface ImportRow {
  readonly folder: string
  /** What may be imported as values and as types. */
  readonly values: readonly string[]
  /** What may be imported as types only. */
  readonly types: readonly string[]
  /** Modules of Node.js; `any` for shells. */
  readonly node: 'any' | readonly string[]
  /** Packages. */
  readonly packages: readonly string[]
  /** The row in words, for the message. */
  readonly says: string
}

export const IMPORT_ROWS: readonly ImportRow[] = [
  {
    folder: 'src/api.ts',
    values: [],
    types: [],
    node: [],
    packages: [],
    says: 'api.ts imports nothing: it is the public contract',
  },
  {
    folder: 'src/platform/',
    values: [],
    types: [],
    node: 'any',
    packages: ['pino', 'prom-client', 'smol-toml', 'valibot', 'yaml'],
    says: 'platform/ imports nothing of ours',
  },
  {
    folder: 'src/document/',
    values: [],
    types: [],
    node: [],
    packages: ['yaml'],
    says: 'document/ imports nothing of ours: members, clients and the console share it',
  },
  {
    folder: 'src/rollout/',
    values: ['src/document/', 'src/platform/public-reason.ts'],
    types: ['src/lifecycle/'],
    node: ['node:crypto'],
    packages: [],
    says: 'rollout/ imports document/, public reasons and a hash: it only decides',
  },
  {
    folder: 'src/lifecycle/',
    values: [],
    types: [],
    node: [],
    packages: [],
    says: 'lifecycle/ imports nothing: it only decides',
  },
  {
    folder: 'src/member-folder/',
    values: ['src/platform/schema.ts', 'src/platform/yaml-text.ts'],
    types: [],
    node: ['node:crypto'],
    packages: ['valibot'],
    says: 'member-folder/ imports two parsers and a hash: muster init and members share it',
  },
  {
    folder: 'src/raft/',
    values: [],
    types: [],
    node: ['node:assert'],
    packages: [],
    says: 'raft/ imports itself, and of Node.js only node:assert',
  },
  {
    folder: 'src/store/',
    values: ['src/api.ts'],
    types: [],
    node: ['node:assert', 'node:buffer', 'node:crypto', 'node:zlib'],
    packages: ['msgpackr'],
    says: 'store/ imports api.ts, and nothing that reaches a file or a socket',
  },
  {
    folder: 'src/replica/',
    values: ['src/raft/', 'src/store/'],
    types: ['src/api.ts', 'src/platform/logger.ts'],
    node: ['node:assert', 'node:buffer', 'node:crypto', 'node:zlib'],
    packages: [],
    says: 'replica/ imports raft/ and store/; it sees disk, peers and clock only through ports',
  },
  {
    folder: 'src/auth/',
    values: ['src/api.ts'],
    types: ['src/store/'],
    node: 'any',
    packages: ['bcryptjs'],
    says: 'auth/ imports api.ts and types of store/',
  },
  {
    folder: 'src/disk/',
    values: ['src/api.ts', 'src/platform/', 'src/raft/', 'src/store/', 'src/replica/'],
    types: [],
    node: 'any',
    packages: ['@bufbuild/protobuf', 'msgpackr'],
    says: 'disk/ imports store/, raft/ and replica/; never peer/ or http/',
  },
  {
    folder: 'src/peer/',
    values: ['src/platform/', 'src/raft/types.ts'],
    types: ['src/raft/', 'src/replica/ports.ts', 'src/replica/membership/binding-table.ts', 'src/replica/admission/'],
    node: 'any',
    packages: ['fastify', 'msgpackr', 'prom-client', 'undici', 'valibot'],
    says: 'peer/ imports types of raft/ and of the ports of replica/; never store/, disk/ or http/',
  },
  {
    folder: 'src/http/',
    values: ['src/api.ts', 'src/platform/', 'src/auth/', 'src/document/', 'src/rollout/'],
    types: ['src/store/', 'src/catalog/record.ts'],
    node: 'any',
    packages: ['ajv', 'fastify', 'valibot'],
    says: 'http/ imports auth/, document/ and rollout/, and types of store/ and of an instance; never raft/, replica/, disk/ or peer/',
  },
  {
    folder: 'src/client/',
    values: ['src/api.ts', 'src/platform/', 'src/document/'],
    types: [],
    node: 'any',
    packages: ['p-map', 'undici'],
    says: 'client/ imports api.ts, platform/ and document/',
  },
  {
    folder: 'src/catalog/',
    values: ['src/api.ts', 'src/platform/', 'src/client/'],
    types: [],
    node: 'any',
    packages: ['p-map'],
    says: 'catalog/ imports client/, and never an agent or the server',
  },
  {
    folder: 'src/attention/',
    values: [
      'src/platform/expiry.ts',
      'src/catalog/',
      'src/document/',
      'src/rollout/',
      ...['node', 'past-events', 'newest-change'].map((file) => `src/client/keys/${file}.ts`),
    ],
    types: ['src/api.ts'],
    node: [],
    packages: [],
    says: 'attention/ imports catalog/, document/, rollout/ and the searches of the history, and nothing of Node.js: the tool and the console share it',
  },
  {
    folder: 'src/agents/',
    values: [
      'src/api.ts',
      'src/platform/',
      'src/client/',
      'src/catalog/',
      'src/document/',
      'src/rollout/',
      'src/lifecycle/',
    ],
    types: [],
    node: 'any',
    packages: [
      '@bufbuild/protobuf',
      'dns-packet',
      'dotenv',
      'p-map',
      'p-queue',
      'p-retry',
      'prom-client',
      'smol-toml',
      'toml-eslint-parser',
      'undici',
      'valibot',
      'yaml',
    ],
    says: 'agents/ imports client/, catalog/, document/, rollout/ and lifecycle/, and never the server',
  },
  {
    folder: 'src/server/',
    values: [
      'src/api.ts',
      'src/platform/',
      'src/raft/',
      'src/store/',
      'src/replica/',
      'src/auth/',
      'src/disk/',
      'src/peer/',
      'src/http/',
      'src/client/',
      'src/catalog/',
      'src/agents/dns/',
      'src/agents/consul/',
      'src/member-folder/',
    ],
    types: [],
    node: 'any',
    packages: [
      '@peculiar/asn1-schema',
      '@peculiar/asn1-x509',
      'commander',
      'fastify',
      'p-map',
      'pino',
      'undici',
      'valibot',
    ],
    says: 'server/ imports what it puts together; of the agents those are DNS and the local agent for Consul',
  },
  {
    folder: 'src/init/',
    values: [
      'src/platform/',
      'src/member-folder/',
      'src/client/',
      'src/attention/metric-samples.ts',
      'src/auth/token-text.ts',
      'src/server/config/',
      ...['issue', 'certificates', 'chain'].map((file) => `src/server/tls/${file}.ts`),
    ],
    types: ['src/api.ts'],
    node: 'any',
    packages: ['valibot'],
    says: 'init/ imports member-folder/, client/, and the code with which members read their options, certificates and tokens',
  },
  {
    folder: 'src/entry/',
    values: ['src/api.ts', 'src/platform/', 'src/client/', 'src/catalog/', 'src/agents/register/', 'src/server/'],
    types: ['src/document/'],
    node: 'any',
    packages: ['pino'],
    says: 'entry/ imports what the package exports',
  },
  {
    folder: 'bin/',
    values: [
      'src/platform/',
      'src/client/',
      'src/catalog/',
      'src/agents/',
      'src/document/',
      'src/rollout/',
      'src/attention/',
      'src/init/',
      'src/member-folder/',
      'src/disk/backup/',
      'src/disk/etcd/',
      'src/server/config/',
      'src/server/console-proxy/',
      'src/server/running.ts',
      'src/server/server.ts',
    ],
    types: ['src/api.ts'],
    node: 'any',
    packages: ['commander', 'damerau-levenshtein', 'diff', 'p-retry', 'valibot'],
    says: 'bin/ imports what its commands run; never raft/, store/, replica/, peer/ or http/',
  },
]

/** Parts of a top folder that import less than its row allows: these folders, files and modules of Node.js, beside themselves. */
export const NARROWER: Readonly<Record<string, readonly string[]>> = {
  // It tells that Node.js is too old, so it has to load there.
  'src/platform/node-version.ts': ['node:process'],
  'src/server/config/': ['node:', 'src/platform/', 'src/member-folder/'],
  'src/server/tls/': ['node:', 'src/platform/', 'src/member-folder/', 'src/server/config/'],
  'src/server/bootstrap/': ['node:', 'src/platform/', 'src/server/config/'],
  // No file, no socket: `isIP` is all that it takes from `node:net`.
  'src/init/plan/': [
    ...['node:path', 'node:net', 'src/api.ts', 'src/platform/', 'src/member-folder/', 'src/auth/token-text.ts'],
    ...['src/client/cluster/new-member.ts', 'src/client/transport/connection-file.ts', 'src/server/config/urls.ts'],
  ],
  'src/server/console-proxy/': ['node:', 'src/platform/', 'src/http/', 'src/client/failover/', 'src/server/proxy/'],
}

/** An import that a row forbids and that is right all the same. */
export interface ImportException {
  readonly from: string
  readonly to: string
  readonly reason: string
}

export const IMPORT_EXCEPTIONS: readonly ImportException[] = [
  {
    from: 'bin/',
    to: 'src/auth/procedures.ts',
    reason: 'the tool and the console have to change users and roles by the same safe steps',
  },
  {
    from: 'bin/',
    to: 'src/auth/token-text.ts',
    reason: 'the tool finds a saved token in the list by its id, which it derives as a member does',
  },
  {
    from: 'bin/',
    to: 'src/server/recovery/restored-access.ts',
    reason: 'a restore secures the data by the rule that a starting member follows',
  },
  {
    from: 'src/http/',
    to: 'src/store/tree/listing.ts',
    reason: 'which nodes a GET shows is a rule of the store; the routes call that pure function on the tree they read',
  },
  {
    from: 'src/http/',
    to: 'src/store/tree/path.ts',
    reason: 'cleaning a key path is one pure rule, and two versions of it would disagree',
  },
  {
    from: 'src/http/',
    to: 'src/store/tree/node.ts',
    reason: 'ttlSeconds rounds what is left of a TTL: one pure rule for routes and events',
  },
  {
    from: 'src/http/',
    to: 'src/store/events/event.ts',
    reason: 'which events concern a path is one pure rule, for watchers and for the history',
  },
  {
    from: 'bin/',
    to: 'src/auth/lost-password.ts',
    reason:
      'the tool leaves a request beside the data of a member, which may be stopped: both have to mean the same file',
  },
]

/** The columns of raft/, leftmost first. A file imports only from columns to its left. */
export const RAFT_ORDER: readonly (readonly string[])[] = [
  ['types.ts'],
  ['message.ts', 'config.ts'],
  ['ready.ts', 'log.ts', 'progress.ts', 'membership.ts'],
  ['state.ts'],
  ['replication.ts', 'status.ts'],
  ['roles.ts', 'reads.ts'],
  ['log-conflict.ts'],
  ['election.ts', 'follower.ts', 'leader.ts'],
  ['terms.ts', 'dispatch.ts'],
  ['raft.ts'],
]

/** The only files that may import `level`. */
export const LEVEL_FILES: readonly string[] = ['src/disk/leveldb/checkpoint-db.ts']

/** Folders whose files take no clock, timer, promise, random source or locale. */
export const PURE_FOLDERS: readonly string[] = [
  'src/raft/',
  'src/store/',
  'src/replica/',
  'src/document/',
  'src/rollout/',
  'src/lifecycle/',
  'src/member-folder/',
  'src/init/plan/',
]

/** Files in pure folders that wait for a port, and why. The import table holds for them too, so none can open a file or a socket. */
export const IMPURE_FILES: Readonly<Record<string, string>> = {
  'src/replica/driver.ts': 'holds the loop and the one await of the write path',
  'src/replica/saving/snapshots.ts': 'opens and stages snapshots beside the loop',
  'src/replica/requests/past-events.ts': 'waits for the disk to read past events',
  'src/replica/admission/join-loop.ts': 'waits for the answers of other members',
  'src/replica/admission/enroll.ts': 'waits for a seat, and for the disk',
  'src/replica/admission/join-handler.ts': 'waits for changes of the members',
  'src/store/saving/snapshot.ts': 'streams a state, and waits for its sink',
  'src/store/saving/row-importer.ts': 'waits for the disk to take the rows that arrive',
  'src/replica/saving/save-state.ts': 'waits for the disk to take a first state',
  'src/store/watches/watch-catchup.ts': 'feeds a watcher with old events until memory covers it',
}
