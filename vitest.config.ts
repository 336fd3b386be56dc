/**
 * Which tests run when, and how many at once.
 *
 * Thirteen groups. `npm test` runs four, which take four minutes at most: `unit` (everything in memory or on one socket), `shared` (the same,
 * for files that can share a process), `sim` (the simulator) and `core` (real processes that do what every user does).
 * Then there are `slow` (as `unit`, but each file takes many seconds),
 * `e2e` (real processes, short),
 * `timed` (those of them that need the machine or its usual ports for themselves),
 * `long` (files named `*.long.test.ts`, which CI and `npm run test:heavy` run), `clients` (programs of others against real
 * processes, `npm run test:clients`), `console` (a real browser, `npm run test:console`), `monitoring` (a real Prometheus, `npm run test:monitoring`), `diff` (beside a real etcd, `npm run test:diff`) and `faults` (real processes that are killed,
 * cut off and misled, `npm run test:faults`). Two files run at a time; of tests that also wait, three or four. Groups come one after the
 * other, so that no process waits for a core that computes.
 */
import { defineConfig } from 'vitest/config'

const LONG = 'tests/**/*.long.test.ts'
const DIFF = 'tests/diff/**/*.test.ts'
const FAULTS = 'tests/faults/faults.test.ts'
const MONITORING = 'tests/monitoring/**/*.test.ts'
const CONSOLE = 'tests/console/**/*.test.ts'
const CLIENTS = 'tests/clients/**/*.test.ts'
/** Whole clusters, thousands of keys, a real etcd beside us, and whatever else would take `npm test` past four minutes. */
const SLOW = [
  'tests/agents/config/apply.test.ts',
  'tests/agents/config/source.test.ts',
  'tests/agents/dns/forward.test.ts',
  'tests/agents/dns/packets.test.ts',
  'tests/agents/dns/rights.test.ts',
  'tests/agents/register/agent.test.ts',
  'tests/agents/register/client-store.test.ts',
  'tests/agents/register/drains.test.ts',
  'tests/agents/register/http-checks.test.ts',
  'tests/agents/register/register.test.ts',
  'tests/agents/registrator/engine-nonsense.test.ts',
  'tests/agents/registrator/host-lock.test.ts',
  'tests/agents/render/agent-ends.test.ts',
  'tests/agents/render/agent.test.ts',
  'tests/agents/render/parts.test.ts',
  'tests/agents/render/together.test.ts',
  'tests/agents/transfer/import.test.ts',
  'tests/agents/transfer/store-index.test.ts',
  'tests/agents/transfer/ttl-keeper.test.ts',
  'tests/client/burst.test.ts',
  'tests/client/coordination/election.test.ts',
  'tests/client/coordination/lock.test.ts',
  'tests/client/coordination/rights.test.ts',
  'tests/client/rules.test.ts',
  'tests/client/watch.test.ts',
  'tests/disk/backup/sizes.test.ts',
  'tests/disk/damage.test.ts',
  'tests/disk/etcd/recorded.test.ts',
  'tests/disk/formats/migration.test.ts',
  'tests/disk/leveldb/tables.test.ts',
  'tests/disk/scan.test.ts',
  'tests/entry/server.test.ts',
  'tests/entry/test-clock.test.ts',
  'tests/http/auth.etcd.test.ts',
  'tests/http/changes/events.test.ts',
  'tests/http/changes/revert.test.ts',
  'tests/http/changes/rights.test.ts',
  'tests/http/connections/pipelining.test.ts',
  'tests/http/consul/api.test.ts',
  'tests/http/etcd/auth-listing.test.ts',
  'tests/http/etcd/auth.test.ts',
  'tests/http/etcd/legacy/modules.test.ts',
  'tests/http/fast-path/users.test.ts',
  'tests/http/fuzz.test.ts',
  'tests/http/keys/json.test.ts',
  'tests/http/keys/listing.test.ts',
  'tests/http/keys/stream-pace.test.ts',
  'tests/mutants/hunt.test.ts',
  'tests/peer/snapshot.test.ts',
  'tests/peer/transport.test.ts',
  'tests/server/bootstrap/token.test.ts',
  'tests/server/health/compared-cluster.test.ts',
  'tests/server/health/consistency-check.test.ts',
  'tests/server/health/full-cluster.test.ts',
  'tests/server/health/scrub.test.ts',
  'tests/server/proxy/proxy-server.test.ts',
  'tests/server/recovery/lost-password.test.ts',
  'tests/server/recovery/salvage.test.ts',
  'tests/server/start/loading.test.ts',
  'tests/server/start/seat-search.test.ts',
  'tests/sim/slow-followers.test.ts',
  'tests/store/footprint.test.ts',
]
/** Nothing that their code keeps in modules changes a result, so their files can share a process. Loading the sources anew would take longer than the tests. */
const SHARING = ['tests/{auth,disk,raft,replica,server/config,store}/**/*.test.ts']
/** They must get ahead of a timeout or a TTL, or start servers at the default ports, as pages do: nothing runs beside them. */
const TIMED = [
  'tests/e2e/bad-input.test.ts',
  'tests/e2e/failover.test.ts',
  'tests/e2e/large-transaction.test.ts',
  'tests/e2e/registered-crowd.test.ts',
  'tests/e2e/start.test.ts',
  'tests/e2e/ttl.test.ts',
  'tests/examples/**/*.test.ts',
]
/** The main job: a member starts, keys are written and read as on the first page, it ends. */
const CORE = ['tests/e2e/walkthrough.test.ts', 'tests/bin/musterd.test.ts']
const PROCESSES = ['tests/e2e/**/*.test.ts', 'tests/bin/**/*.test.ts', 'tests/examples/**/*.test.ts']

export default defineConfig({
  test: {
    maxWorkers: 2,
    // The default of one second is too short for a busy machine.
    expect: { poll: { timeout: 15_000 } },
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          include: ['tests/**/*.test.ts'],
          exclude: [
            LONG,
            DIFF,
            FAULTS,
            'tests/sim/**',
            CLIENTS,
            CONSOLE,
            MONITORING,
            ...PROCESSES,
            ...SLOW,
            ...SHARING,
          ],
          testTimeout: 20_000,
          maxWorkers: 3,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'shared',
          include: SHARING,
          exclude: [LONG, ...SLOW],
          isolate: false,
          testTimeout: 20_000,
          maxWorkers: 3,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'slow',
          include: SLOW,
          testTimeout: 60_000,
          maxWorkers: 3,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'sim',
          include: ['tests/sim/**/*.test.ts'],
          exclude: [LONG, ...SLOW],
          testTimeout: 1_200_000,
          maxWorkers: 3,
          sequence: { groupOrder: 0 },
        },
      },
      {
        extends: true,
        test: {
          name: 'core',
          include: CORE,
          testTimeout: 120_000,
          hookTimeout: 60_000,
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'e2e',
          include: PROCESSES,
          exclude: [LONG, ...TIMED, ...CORE],
          testTimeout: 120_000,
          hookTimeout: 60_000,
          maxWorkers: 4,
          sequence: { groupOrder: 2 },
        },
      },
      {
        extends: true,
        test: {
          name: 'timed',
          include: TIMED,
          testTimeout: 120_000,
          hookTimeout: 60_000,
          fileParallelism: false,
          sequence: { groupOrder: 3 },
        },
      },
      {
        extends: true,
        test: {
          name: 'long',
          include: [LONG],
          testTimeout: 900_000,
          hookTimeout: 60_000,
          sequence: { groupOrder: 4 },
        },
      },
      {
        extends: true,
        test: {
          name: 'clients',
          include: [CLIENTS],
          testTimeout: 180_000,
          hookTimeout: 60_000,
          sequence: { groupOrder: 5 },
        },
      },
      {
        extends: true,
        test: {
          name: 'console',
          include: [CONSOLE],
          testTimeout: 120_000,
          hookTimeout: 60_000,
          sequence: { groupOrder: 8 },
        },
      },
      {
        extends: true,
        test: {
          name: 'monitoring',
          include: [MONITORING],
          testTimeout: 120_000,
          hookTimeout: 60_000,
          fileParallelism: false,
          sequence: { groupOrder: 9 },
        },
      },
      {
        extends: true,
        test: {
          name: 'diff',
          include: [DIFF],
          testTimeout: 1_800_000,
          hookTimeout: 60_000,
          sequence: { groupOrder: 6 },
        },
      },
      {
        extends: true,
        test: {
          name: 'faults',
          include: [FAULTS],
          sequence: { groupOrder: 7 },
        },
      },
    ],
  },
})
