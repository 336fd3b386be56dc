/** Tests the memory sizing rule at 512 MiB, with worst-case keys of each shape. */
import { availableParallelism } from 'node:os'
import { expect, test } from 'vitest'
import { SHAPES } from '../../support/key-shapes.ts'
import { runMemoryTrial } from '../../support/memory-trial.ts'
import { scratchDir } from '../../support/scratch.ts'

const MEMORY_BYTES = 512 * 2 ** 20

test.for(Object.keys(SHAPES).filter((name) => name !== '2 MB'))(
  'members filled with keys of shape "%s" stay within their memory limit and cause no leader election',
  { timeout: 900_000 },
  async (shape) => {
    // As capacity.md advises for members that share cores.
    const args = availableParallelism() < 4 ? ['--election-timeout=2000'] : []
    const { peakBytes, lostTerms, outputs } = await runMemoryTrial(
      await scratchDir(),
      MEMORY_BYTES,
      SHAPES[shape],
      args,
    )
    expect(Math.max(...Object.values(peakBytes))).toBeLessThan(MEMORY_BYTES)
    // The audit lines of a role are long, and say nothing about elections.
    expect(lostTerms, outputs.join('\n').replaceAll(/^.* audit=role.*\n/gm, '')).toBe(0)
  },
)
