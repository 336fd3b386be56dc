/** The sizing rule at 512 MiB, with the worst keys of each kind. */
import { availableParallelism } from 'node:os'
import { expect, test } from 'vitest'
import { SHAPES } from '../../support/key-shapes.ts'
import { runMemoryTrial } from '../../support/memory-trial.ts'
import { scratchDir } from '../../support/scratch.ts'

const MEMORY_BYTES = 512 * 2 ** 20

test.for(Object.keys(SHAPES).filter((name) => name !== '2 MB'))(
  'members that are full of %s stay within their memory, and lose no term',
  { timeout: 900_000 },
  async (shape) => {
    // As capacity.md advises for so many directories.
    const args = shape === 'directories' && availableParallelism() < 4 ? ['--election-timeout=2000'] : []
    const { peakBytes, lostTerms } = await runMemoryTrial(await scratchDir(), MEMORY_BYTES, SHAPES[shape], args)
    expect(Math.max(...Object.values(peakBytes))).toBeLessThan(MEMORY_BYTES)
    expect(lostTerms).toBe(0)
  },
)
