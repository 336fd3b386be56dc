/**
 * Measures how many keys fit into a given amount of memory, and how much memory the members then use. It verifies the sizing in
 * `docs/capacity.md`.
 *
 * Usage, on Linux: `npm run build && node bench/memory-limit.ts [MIB [SHAPE …]]`. The steps are implemented in
 * `tests/support/memory-trial.ts`.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { SHAPES } from '../tests/support/key-shapes.ts'
import { runMemoryTrial } from '../tests/support/memory-trial.ts'

const MIB = 2 ** 20
const [memory = '1024', ...selected] = process.argv.slice(2)

console.log(
  '| Shape | Keys | Store, MiB | Peak while filling | on every route | with a snapshot | at a restart | Lost terms |\n|---|---:|---:|---:|---:|---:|---:|---:|',
)
for (const [name, shape] of Object.entries(SHAPES)) {
  if (selected.length > 0 && !selected.includes(name)) continue
  const folder = await mkdtemp(join(tmpdir(), 'muster-bench-'))
  try {
    const { keys, storeBytes, peakBytes, lostTerms } = await runMemoryTrial(folder, Number(memory) * MIB, shape)
    const sizes = [storeBytes, peakBytes.fill, peakBytes.routes, peakBytes.snapshot, peakBytes.restart]
    console.log(`| ${[name, keys, ...sizes.map((bytes) => Math.round(bytes / MIB)), lostTerms].join(' | ')} |`)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
