/** Past bugs in the simulator itself. Each caused a false failure report. */
import type { Bug } from './bug.ts'

export const SIMULATOR_BUGS: readonly Bug[] = [
  {
    name: 'a simulated file moves on after a refused append',
    file: 'tests/support/memory-files.ts',
    find: 'const land = (): void => {\n          end += bytes.length',
    put: 'end += bytes.length\n        const land = (): void => {',
    risks: 'neither',
    test: 'tests/disk/system-files.test.ts',
  },
  {
    name: 'simulated clients that wait for no answer overload a healed cluster',
    file: 'tests/sim/soak.ts',
    find: 'for (const client of [...bankers, ...renewers, ...logins]) client.stop()\n  await mustServe(world, well)',
    put: 'await mustServe(world, well)\n  for (const client of [...bankers, ...renewers, ...logins]) client.stop()',
    risks: 'neither',
    regression: { seed: 384, kind: 'changing' },
  },
  {
    name: 'simulated damage hits the last record after a power cut has set the mark back',
    file: 'tests/sim/disk.ts',
    find: 'this.files.mark = this.#lastSequence()',
    put: 'this.#lastSequence()',
    risks: 'neither',
    test: 'tests/sim/disk.test.ts',
  },
]
