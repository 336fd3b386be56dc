/** V8 follows the flags that keep collections of young objects short. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE, ROOT } from '../support/child.ts'
import { startChild } from '../support/scratch.ts'

/** Allocates as a member under load does, and prints the most MiB that the young generation held once it had grown. */
const PROGRAM = `
  import { getHeapSpaceStatistics } from 'node:v8'
  import { keepCollectionsShort } from ${JSON.stringify(join(ROOT, 'bin/musterd/short-collections.ts'))}
  if (process.argv[1] === 'tuned') keepCollectionsShort()
  const kept = []
  let most = 0
  for (let pass = 0; pass < 4000; pass++) {
    for (let at = 0; at < 1000; at++) kept[(pass * 1000 + at) % 100_000] = { pass, at }
    await new Promise(setImmediate)
    const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')
    if (pass > 2000) most = Math.max(most, young.space_used_size)
  }
  console.log(most / 2 ** 20)`

async function youngMebibytes(how: string, ...flags: string[]): Promise<number> {
  const child = startChild(NODE, [
    ...flags,
    '--no-allocation-site-pretenuring',
    '--input-type=module',
    '-e',
    PROGRAM,
    how,
  ])
  expect({ code: (await child.exited).code, stderr: child.stderr }).toEqual({ code: 0, stderr: '' })
  return Number(child.stdout)
}

test('the young generation is collected long before V8 would do it', async () => {
  expect(await youngMebibytes('tuned')).toBeLessThan((await youngMebibytes('left alone')) / 2)
})

test('an operator who has chosen its size gets that', async () => {
  expect(await youngMebibytes('tuned', '--min-semi-space-size=32', '--max-semi-space-size=32')).toBeGreaterThan(20)
})
