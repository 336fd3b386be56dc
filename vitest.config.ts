/**
 * Which tests run when. A file's folder and suffix decide; CONTRIBUTING.md has the table.
 */

import { defineConfig } from 'vitest/config'
import { sized } from './tests/support/search.ts'

/** Tests of real processes, of other programs and of the tree itself. */
const GATE_FOLDERS = 'tests/{clients,console,diff,e2e,examples,monitoring,tidy}/**'
/** In `npm test`, although the file is in one of those folders. */
const QUICK = 'tests/**/*.quick.test.ts'
/** In `npm test`, in a process of its own: it counts fake timers, measures CPU time or depends on a module's state. */
const ISOLATED = 'tests/**/*.isolated.test.ts'
/** Needs only Node.js, but costs too much for `npm test`. */
const INTEGRATION = 'tests/**/*.integration.test.ts'
const LONG = 'tests/**/*.long.test.ts'

/** V8's optimizing compiler costs more CPU than short tests get back. */
const SHORT_TESTS = { execArgv: sized(['--max-opt=2'], []), testTimeout: sized(60_000, 600_000) }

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
          exclude: [`${GATE_FOLDERS}/!(*.quick).test.ts`, ISOLATED, INTEGRATION, LONG],
          ...SHORT_TESTS,
        },
      },
      { extends: true, test: { name: 'quick-isolated', include: [ISOLATED], isolate: true, testTimeout: 60_000 } },
      { extends: true, test: { name: 'integration', include: [INTEGRATION], ...SHORT_TESTS } },
      {
        extends: true,
        test: {
          name: 'gate',
          include: [`${GATE_FOLDERS}/*.test.ts`],
          exclude: [QUICK, INTEGRATION, LONG],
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
