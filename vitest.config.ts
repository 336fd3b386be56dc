/**
 * Which tests run when. A file's folder and name decide; CONTRIBUTING.md has the table.
 */

import { defineConfig } from 'vitest/config'
import { sized } from './tests/support/search.ts'

/** Tests of real processes, of other programs and of the tree itself. */
const GATE_FOLDERS = 'tests/{clients,console,diff,e2e,examples,monitoring,tidy}/**'
const QUICK = 'tests/**/*.quick.test.ts'
const LONG = 'tests/**/*.long.test.ts'
/** Quick tests that need a process of their own. */
const ISOLATED = [
  // The tool's hints depend on how its process has connected so far.
  'tests/bin/{connection,tls-failures}.test.ts',
  // It bounds the CPU time of a loop that takes seven times as long without V8's last compiler.
  'tests/server/tls/client-hello.test.ts',
  // They count fake timers, and what an earlier file has started may still set one.
  'tests/client/coordination/session.test.ts',
  'tests/http/keys/fan-out.test.ts',
  'tests/server/clients/renewal-batcher.test.ts',
  'tests/server/cluster/removal.test.ts',
  'tests/server/start/catch-up.test.ts',
  'tests/server/start/publish.test.ts',
  'tests/server/start/unpacking.test.ts',
]

export default defineConfig({
  test: {
    globalSetup: ['tests/support/before-run.ts'],
    setupFiles: ['tests/support/before-file.ts'],
    runner: 'tests/support/runner.ts',
    reporters: ['./tests/support/cost-reporter.ts', 'default'],
    // Timeouts end tests that hang. They say nothing about speed, so a busy machine must not reach them.
    expect: { poll: { timeout: 30_000 } },
    hookTimeout: 120_000,
    // Loading the sources for each file would take longer than most tests.
    isolate: false,
    // Many quick tests wait for a socket or a timer, and few start a process.
    maxWorkers: 4,
    coverage: {
      include: ['{src,bin}/**/*.ts'],
      autoAttachSubprocess: true,
      reportOnFailure: true,
      reporter: ['text-summary', 'html', 'json'],
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'quick',
          include: ['tests/**/*.test.ts'],
          exclude: [`${GATE_FOLDERS}/!(*.quick).test.ts`, LONG, ...ISOLATED],
          // V8's last compiler costs more CPU than such short tests get back.
          execArgv: sized(['--max-opt=2'], []),
          testTimeout: sized(60_000, 600_000),
        },
      },
      { extends: true, test: { name: 'quick-isolated', include: ISOLATED, isolate: true, testTimeout: 60_000 } },
      {
        extends: true,
        test: {
          name: 'gate',
          include: [`${GATE_FOLDERS}/*.test.ts`],
          exclude: [QUICK, LONG],
          testTimeout: sized(300_000, 3_600_000),
          // These keep two cores busy. With more, leaders miss their heartbeats.
          maxWorkers: sized(3, 2),
          sequence: { groupOrder: 1 },
        },
      },
      {
        extends: true,
        test: {
          name: 'long',
          include: [LONG],
          isolate: true,
          testTimeout: 1_800_000,
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
    ],
  },
})
