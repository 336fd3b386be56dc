/** End-to-end tests of bug detection, on a temporary copy of the source tree. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Bug } from './bug.ts'
import { Copy, groupsOf, ROOT } from './copy.ts'
import { type Found, huntByTest, huntTogether } from './hunt.ts'

const FILE = 'src/raft/membership.ts'
const GROSS: Bug = {
  name: 'one is a majority',
  file: FILE,
  find: 'return Math.floor(voters / 2) + 1',
  put: 'return Math.min(voters, 1)',
  risks: 'data',
}
const NONE: Bug = {
  name: 'a message reads otherwise',
  file: FILE,
  find: "'a member is listed once'",
  put: "'nobody is listed twice'",
  risks: 'neither',
}

test('reports which of two injected bugs causes the failure, and leaves the source tree unchanged', {
  timeout: 300_000,
}, async () => {
  const before = readFileSync(join(ROOT, FILE), 'utf8')
  const copy = new Copy()
  const found: Found[] = []
  await huntTogether(copy, [NONE, GROSS], 1, 3, (one) => found.push(one))
  expect(found).toMatchObject([
    { bug: GROSS, by: expect.any(String), seeds: expect.any(Number) },
    { bug: NONE, by: undefined, seeds: 3 },
  ])
  copy.heal()
  expect(readFileSync(join(copy.folder, FILE), 'utf8')).toBe(before)
  copy.remove()
  expect(existsSync(copy.folder)).toBe(false)
  expect(readFileSync(join(ROOT, FILE), 'utf8')).toBe(before)
})

/** Hunts with a test that does `act` when it finds the bug, and counts those runs. */
async function huntWith(act: string) {
  const copy = new Copy()
  const name = 'tests/raft/probe.test.ts'
  const probe = `
    import { appendFileSync, readFileSync } from 'node:fs'
    import { test } from 'vitest'
    test('probe', () => {
      if (!readFileSync('${FILE}', 'utf8').includes("${NONE.put}")) return
      appendFileSync('runs', '.')
      const isFirst = readFileSync('runs').length === 1
      ${act}
    })`
  writeFileSync(join(copy.folder, name), probe)
  const { by } = await huntByTest(copy, NONE, name)
  const runs = readFileSync(join(copy.folder, 'runs')).length
  copy.remove()
  return { by, runs }
}

test('a test that is killed once and then passes does not count as detecting the bug', async () => {
  expect(await huntWith("if (isFirst) process.kill(process.ppid, 'SIGKILL')")).toEqual({ by: undefined, runs: 2 })
})

// A worker that survived would keep its pipes open, and the hunt would never end.
test('a test that hangs twice counts as detecting the bug, and is killed with its worker', async () => {
  const found = await huntWith('Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)')
  expect(found).toEqual({ by: expect.stringContaining('which does not end'), runs: 2 })
})

test('bugs that modify the same snippet are not injected together', () => {
  const other = { ...GROSS, name: 'nobody is a majority', put: 'return 0' }
  expect(groupsOf([GROSS, NONE, other])).toEqual([[GROSS, NONE], [other]])
})
