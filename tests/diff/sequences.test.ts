/**
 * Tests that etcd 3.4 and muster respond identically to random request sequences. `DIFF_SEQUENCES` sets the number of sequences, and
 * `TEST_SEED` replays a run.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Uses } from './explained.ts'
import { findDifference, searchFromEnvironment } from './find.ts'
import { Pair, whyNoEtcd } from './pair.ts'
import { anySequence } from './sequences.ts'

/** A machine that is busy may hold one server up and not the other; more is no accident: in 100,000 sequences none was seen. */
const UNSTEADY_MAX = 1

/** Milliseconds; some 25 are needed on an idle machine. */
const MS_PER_SEQUENCE = 150
const TIMEOUT_MS_MIN = 600_000

const missing = whyNoEtcd()
const search = searchFromEnvironment(1)
const timeout = Math.max(TIMEOUT_MS_MIN, search.sequences * MS_PER_SEQUENCE)

describe.skipIf(missing !== undefined)(
  `sequences of requests${missing === undefined ? '' : ` (skipped: ${missing})`}`,
  () => {
    let pair: Pair

    beforeAll(async () => {
      pair = await Pair.start()
    })

    afterAll(() => pair.end())

    test('etcd and muster respond identically to random sequences', { timeout }, async () => {
      const uses = new Uses()
      const startMs = performance.now()
      const found = await findDifference(pair, anySequence, search, uses)
      const each = ((performance.now() - startMs) / found.sequences).toFixed(1)
      console.log(
        `${found.sequences} sequences, ${found.steps} steps, ${each} ms a sequence, TEST_SEED=${search.seed}\n` +
          `explained:\n${uses}\nnot seen again: ${found.unsteady.length}\n${found.unsteady.join('\n')}`,
      )
      expect(found.difference).toBeUndefined()
      expect(found.unsteady.length).toBeLessThanOrEqual(UNSTEADY_MAX)
    })
  },
)
