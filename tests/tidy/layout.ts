/**
 * Who may import whom, as data: the table of the architecture, with every exception and its reason.
 *
 * Owns: the rows. `imports.test.ts` enforces them and quotes the row that was broken.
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
    folder: 'src/platform/metrics.ts',
    values: [],
    types: [],
    node: 'any',
    packages: ['prom-client'],
    says: 'metrics.ts imports nothing of ours',
  },
  {
    folder: 'src/platform/log-writer.ts',
    values: [],
    types: [],
    node: 'any',
    packages: [],
    says: 'log-writer.ts imports nothing of ours',
  },
  {
    folder: 'src/platform/log.ts',
    values: ['src/platform/log-writer.ts', 'src/platform/printable.ts'],
    types: [],
    node: 'any',
    packages: ['pino'],
    says: 'log.ts imports log-writer.ts and printable.ts',
  },
  {
    folder: 'src/platform/text-file.ts',
    values: [],
    types: [],
    node: 'any',
    packages: [],
    says: 'text-file.ts imports nothing of ours',
  },
  {
    folder: 'src/platform/node-version.ts',
    values: [],
    types: [],
    node: ['node:process'],
    packages: [],
    says: 'runtime.ts imports nothing that an old Node.js may lack',
  },
  {
    folder: 'src/platform/yaml-text.ts',
    values: [],
    types: [],
    node: [],
    packages: ['yaml'],
    says: 'yaml-text.ts imports nothing of ours',
  },
  {
    folder: 'src/platform/printable.ts',
    values: [],
    types: [],
    node: [],
    packages: [],
    says: 'printable.ts imports nothing',
  },
  {
    folder: 'src/platform/system-cas.ts',
    values: [],
    types: [],
    node: 'any',
    packages: [],
    says: 'machine-trust.ts imports nothing of ours',
  },
  {
    folder: 'src/server/config/',
    values: ['src/platform/text-file.ts', 'src/platform/yaml-text.ts', 'src/platform/printable.ts'],
    types: [],
    node: 'any',
    packages: ['commander', 'smol-toml'],
    says: 'config/ imports text-file.ts, yaml-text.ts and printable.ts',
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
    says: 'store/ imports itself and api.ts, never raft/, replica/, peer/ or http/',
  },
  {
    folder: 'src/replica/',
    values: ['src/raft/', 'src/store/', 'src/platform/metrics.ts'],
    types: ['src/api.ts'],
    node: ['node:assert', 'node:buffer', 'node:crypto', 'node:zlib'],
    packages: ['msgpackr'],
    says: 'replica/ imports raft/, store/ and metrics.ts; it sees peer/ and http/ only through its ports',
  },
  {
    folder: 'src/replica/admission/',
    values: ['src/replica/', 'src/store/rows.ts'],
    types: ['src/api.ts', 'src/raft/', 'src/store/'],
    node: [],
    packages: [],
    says: 'admission/ imports replica/ and what makes rows; it sees peers, time and chance only through its ports',
  },
  {
    folder: 'src/peer/',
    values: ['src/raft/types.ts', 'src/platform/metrics.ts'],
    types: ['src/raft/', 'src/replica/ports.ts', 'src/replica/roster.ts', 'src/replica/admission/'],
    node: 'any',
    packages: ['fastify', 'msgpackr', 'undici'],
    says: 'peer/ imports types of raft/, admission/, replica/ports.ts and replica/roster.ts, and metrics.ts, never store/, http/ or the replica itself',
  },
  {
    folder: 'src/auth/',
    values: ['src/api.ts'],
    types: ['src/store/'],
    node: 'any',
    packages: ['bcryptjs'],
    says: 'auth/ imports types of store/ and a port of its own',
  },
  {
    folder: 'src/http/',
    values: ['src/api.ts', 'src/platform/metrics.ts', 'src/auth/'],
    types: ['src/store/'],
    node: 'any',
    packages: ['fastify', 'pino'],
    says: 'http/ imports its ports, types of store/, auth/, api.ts and metrics.ts, never raft/, peer/ or replica/',
  },
  {
    folder: 'src/server/bootstrap/',
    values: ['src/server/config/', 'src/platform/system-cas.ts'],
    types: [],
    node: 'any',
    packages: ['undici'],
    says: 'discovery/ imports config/ and machine-trust.ts',
  },
  {
    folder: 'src/server/proxy/',
    values: ['src/http/', 'src/platform/metrics.ts', 'src/server/bootstrap/', 'src/platform/system-cas.ts'],
    types: ['src/server/config/'],
    node: 'any',
    packages: ['undici'],
    says: 'proxy/ imports http/, discovery/, metrics.ts and machine-trust.ts: it serves no store of its own',
  },
  {
    folder: 'src/server/console-proxy/',
    values: ['src/http/', 'src/server/proxy/', 'src/platform/system-cas.ts'],
    types: [],
    node: 'any',
    packages: ['fastify', 'undici'],
    says: 'console/ imports http/, proxy/ and machine-trust.ts: it joins the pages with clusters elsewhere',
  },
  {
    folder: 'src/server/tls/',
    values: ['src/platform/system-cas.ts', 'src/platform/text-file.ts'],
    types: ['src/server/config/config.ts'],
    node: 'any',
    packages: ['@peculiar/asn1-schema', '@peculiar/asn1-x509'],
    says: 'tls/ imports the shape of its settings from config/, machine-trust.ts and text-file.ts; http/ and peer/ are given what it makes',
  },
  {
    folder: 'src/client/',
    values: ['src/api.ts', 'src/platform/system-cas.ts'],
    types: [],
    node: 'any',
    packages: ['undici'],
    says: 'client/ imports api.ts and machine-trust.ts',
  },
  {
    folder: 'src/agents/transfer/',
    values: ['src/client/', 'src/api.ts'],
    types: [],
    node: 'any',
    packages: [],
    says: 'transfer/ imports client/ and api.ts, never the server',
  },
  {
    folder: 'src/agents/register/',
    values: [
      'src/client/',
      'src/api.ts',
      'src/platform/text-file.ts',
      'src/platform/yaml-text.ts',
      'src/platform/system-cas.ts',
    ],
    types: [],
    node: 'any',
    packages: ['undici', 'smol-toml', 'yaml'],
    says: 'sidecar/ imports client/, api.ts, text-file.ts, yaml-text.ts and machine-trust.ts, never the server',
  },
  {
    folder: 'src/agents/ambassador/',
    values: ['src/client/', 'src/agents/register/', 'src/api.ts'],
    types: [],
    node: 'any',
    packages: [],
    says: 'ambassador/ imports client/, sidecar/ and api.ts, never the server',
  },
  {
    folder: 'src/agents/dns/',
    values: ['src/client/', 'src/agents/register/'],
    types: [],
    node: 'any',
    packages: ['dns-packet'],
    says: 'dns/ imports client/ and sidecar/, never the server',
  },
  {
    folder: 'src/agents/render/',
    values: ['src/client/', 'src/api.ts', 'src/platform/text-file.ts', 'src/platform/printable.ts'],
    types: [],
    node: 'any',
    packages: ['smol-toml'],
    says: 'render/ imports client/, api.ts, text-file.ts and printable.ts, never the server',
  },
  {
    folder: 'src/entry/',
    values: ['src/'],
    types: [],
    node: 'any',
    packages: ['pino'],
    says: 'entry/ is what programs import from the package: it imports everything in src/',
  },
  {
    folder: 'src/disk/etcd/',
    values: ['src/store/', 'src/replica/raft-rows.ts', 'src/raft/types.ts'],
    types: ['src/api.ts'],
    node: 'any',
    packages: ['@bufbuild/protobuf'],
    says: 'takeover/ turns files of etcd into rows: it imports store/, and of replica/ and raft/ what makes rows',
  },
  {
    folder: 'src/disk/backup/',
    values: ['src/api.ts', 'src/store/', 'src/replica/raft-rows.ts', 'src/replica/bootstrap.ts', 'src/raft/types.ts'],
    types: [],
    node: 'any',
    packages: [],
    says: 'backup/ turns states into files and back: it imports api.ts, store/, and of replica/ and raft/ what makes a data directory',
  },
  {
    folder: 'src/platform/supervisor/',
    values: [],
    types: [],
    node: 'any',
    packages: [],
    says: 'supervisor/ imports nothing of ours: bin/ tells it what is true',
  },
  {
    folder: 'src/dashboard/',
    values: [],
    types: [],
    node: 'any',
    packages: ['fastify'],
    says: 'dashboard/ imports nothing of ours',
  },
  {
    folder: 'src/member/',
    values: ['src/'],
    types: [],
    node: 'any',
    packages: ['pino', 'prom-client'],
    says: 'member/ joins the parts for musterd.ts: it imports everything in src/',
  },
  {
    folder: 'src/server/member.ts',
    values: ['src/'],
    types: [],
    node: 'any',
    packages: ['pino'],
    says: 'musterd.ts is the composition root: it imports everything in src/',
  },
  {
    folder: 'src/server/server.ts',
    values: ['src/'],
    types: [],
    node: 'any',
    packages: ['pino'],
    says: 'start.ts chooses between musterd.ts and start-proxy.ts: it imports everything in src/',
  },
  {
    folder: 'src/server/start/start-member.ts',
    values: ['src/'],
    types: [],
    node: 'any',
    packages: ['pino'],
    says: 'start-member.ts reads the data for musterd.ts: it imports everything in src/',
  },
  {
    folder: 'src/server/proxy/start-proxy.ts',
    values: ['src/'],
    types: [],
    node: 'any',
    packages: ['pino'],
    says: 'start-proxy.ts is the composition root of a proxy: it imports everything in src/',
  },
  {
    folder: 'bin/',
    values: [
      'src/platform/node-version.ts',
      'src/server/config/',
      'src/platform/text-file.ts',
      'src/platform/system-cas.ts',
      'src/platform/printable.ts',
      'src/platform/log.ts',
      'src/server/server.ts',
      'src/platform/supervisor/',
      'src/client/',
      'src/agents/transfer/',
      'src/agents/register/',
      'src/agents/ambassador/',
      'src/agents/dns/',
      'src/agents/render/',
      'src/disk/etcd/',
      'src/disk/backup/',
      'src/server/console-proxy/',
    ],
    types: [],
    node: 'any',
    packages: ['commander'],
    says: 'bin/ imports runtime.ts, config/, text-file.ts, machine-trust.ts, printable.ts, log.ts, start.ts, supervisor/, client/, transfer/, sidecar/, ambassador/, dns/, render/, takeover/, backup/ and console/',
  },
]

/** An import that a row forbids and that is right all the same. */
export interface ImportException {
  readonly from: string
  readonly to: string
  readonly reason: string
}

export const IMPORT_EXCEPTIONS: readonly ImportException[] = [
  {
    from: 'src/http/',
    to: 'src/store/listing.ts',
    reason: 'which nodes a GET shows is a rule of the store; the routes call that pure function on the tree they read',
  },
  {
    from: 'src/http/',
    to: 'src/store/path.ts',
    reason: 'cleaning a key path is one pure rule, and two versions of it would disagree',
  },
  {
    from: 'src/http/',
    to: 'src/store/node.ts',
    reason: 'ttlSeconds rounds what is left of a TTL: one pure rule for routes and events',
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
  ['replication.ts'],
  ['roles.ts', 'reads.ts'],
  ['contradiction.ts'],
  ['election.ts', 'follower.ts', 'leader.ts'],
  ['terms.ts'],
  ['raft.ts', 'describe.ts'],
]

/** The only files that may import `level`. */
export const LEVEL_FILES: readonly string[] = ['src/disk/data-directory.ts']

/** Folders whose files take no clock, timer, promise, random source or locale. */
export const PURE_FOLDERS: readonly string[] = ['src/raft/', 'src/store/', 'src/replica/', 'src/replica/admission/']

/** Files in pure folders that touch the world, and why. */
export const IMPURE_FILES: Readonly<Record<string, string>> = {
  'src/replica/driver.ts': 'holds the loop and the one await of the write path',
  'src/replica/snapshots.ts': 'opens and stages snapshots beside the loop',
  'src/replica/admission/seek.ts': 'waits for the answers of other members',
  'src/replica/admission/enroll.ts': 'waits for a seat, and for the disk',
  'src/replica/admission/seats.ts': 'waits for changes of the members',
  'src/disk/database.ts': 'is the disk',
  'src/disk/level-view.ts': 'reads the disk',
  'src/disk/level-writer.ts': 'writes to LevelDB',
  'src/disk/ring/ring-file.ts': 'writes the ring',
  'src/disk/ring/replay.ts': 'reads the ring at a start',
  'src/disk/data-directory.ts': 'opens the disk',
  'src/disk/formats/migration.ts': 'rewrites the rows of an older format',
  'src/disk/sync-mark.ts': 'writes beside the database how far it got',
  'src/disk/leveldb/verify.ts': 'reads the files of a database before it is opened',
  'src/disk/leveldb/repair.ts': 'puts files right before the database is opened',
  'src/disk/leveldb/table.ts': 'reads the tables of a database',
  'src/disk/leveldb/run.ts': 'reads the rows of tables',
  'src/disk/leveldb/scan.ts': 'waits for rows that are read',
  'src/disk/leveldb/salvage.ts': 'reads what is left of a damaged database',
  'src/disk/salvage.ts': 'waits for what is read of a damaged database',
  'src/store/snapshot.ts': 'streams rows from and to the disk',
  'src/store/history-reader.ts': 'reads old events from the disk',
  'src/store/watch-catchup.ts': 'feeds a watcher from the disk until memory covers it',
  'src/disk/load-store.ts': 'reads rows from the disk at start',
}
