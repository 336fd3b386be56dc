/** Checks that tests wait for conditions instead of sleeping. A sleep is too short on a busy machine, and wastes time on an idle one. */
import { expect, test } from 'vitest'
import { type AstNode, lineAt, nameOf, parse, type SourceFile, sources, walk } from './sources.ts'

/** Pauses that wait for no result, by purpose. Each file has its count, so that a new sleep in it is found. */
const PAUSES = {
  'between two looks or attempts': {
    'clients/patroni.test.ts': 1,
    'faults/lifetimes.ts': 4,
    'support/eventually.ts': 1,
    'support/resuming-watcher.ts': 1,
  },
  'the pace of a load': {
    'e2e/cluster/failover.test.ts': 1,
    'faults/hopping-watcher.ts': 1,
    'faults/plain-reads.ts': 1,
    'faults/transfers.ts': 1,
    'faults/workload.ts': 1,
    'server/health/compared-cluster.integration.test.ts': 1,
    'support/fence-contender.ts': 4,
    'support/probe.ts': 1,
    'support/steady-load.ts': 1,
    'support/trees.ts': 1,
    'support/write-load.ts': 1,
  },
  'when a fault begins, or how long it lasts': {
    'e2e/recovery/killed-disk.test.ts': 1,
    'faults/faults.ts': 3,
    'faults/round.ts': 1,
    'support/fence-rig.ts': 3,
  },
  'until an expiration time that the server has stated': { 'diff/due.ts': 1 },
  'on fake timers': { 'client/coordination/session.isolated.test.ts': 1 },
}

test('no test sleeps for a fixed time, apart from the listed exceptions', () => {
  const allowed = Object.assign({}, ...Object.values(PAUSES))
  const wrong = sources('tests').flatMap((file) => {
    const [lines, count] = [sleepsIn(file), allowed[file.path.slice('tests/'.length)] ?? 0]
    return lines.length === count ? [] : `${file.path} pauses in lines [${lines}], and PAUSES lists ${count}`
  })
  expect(wrong, 'wait for a condition with `eventually`').toEqual([])
})

test.each([
  [1, "import { setTimeout as wait } from 'node:timers/promises'; await wait(1000)"],
  [1, "import { setTimeout as nap } from 'timers/promises'; await nap(2 * LONG_MS)"],
  [1, "import { setTimeout } from 'node:timers/promises'; await setTimeout(LONG_MS)"],
  [1, "import * as timers from 'node:timers/promises'; await timers.setTimeout(LONG_MS)"],
  [1, "import { scheduler } from 'node:timers/promises'; await scheduler.wait(LONG_MS)"],
  [1, 'await new Promise((done) => setTimeout(done, LONG_MS))'],
  [1, 'await new Promise((done) => { setTimeout(() => done(), LONG_MS) })'],
  [1, 'setTimeout(() => response.end(), 100)'],
  [1, 'await sleep(LONG_MS)'],
  [1, 'await page.waitForTimeout(LONG_MS)'],
  [1, 'Atomics.wait(cells, 0, 0, LONG_MS)'],
  [0, 'const wait = (ticks) => raft.wait(ticks); wait(3)'],
  [0, "import { setImmediate } from 'node:timers/promises'; await setImmediate()"],
  [0, 'new Promise((done, failed) => { const deadline = setTimeout(failed, WAIT_MS_MAX) })'],
])('finds %i sleep(s) in: %s', (count, text) => {
  expect(sleepsIn(parse('sample.ts', text))).toHaveLength(count)
})

/** Their lines. */
function sleepsIn(file: SourceFile): number[] {
  const textOf = (node: AstNode) => file.text.slice(node.start, node.end)
  const sleepers = new Set(['sleep', 'delay', 'Atomics.wait', ...importedSleepers(file)])
  const lines = new Set<number>()
  walk(file.body, (node) => {
    if (node.type !== 'CallExpression' && node.type !== 'NewExpression') return
    const callee = textOf(node['callee'])
    const [first, second] = node['arguments']
    const isFixedTimer = callee === 'setTimeout' && typeof second?.value === 'number'
    // A timer that nobody keeps cannot be cleared, so it is no deadline.
    const isTimerPromise = callee === 'Promise' && /^[{\s]*(void )?setTimeout\(/.test(textOf(first.body ?? first))
    if (sleepers.has(callee) || callee.endsWith('.waitForTimeout') || isFixedTimer || isTimerPromise) {
      lines.add(lineAt(file, node.start))
    }
  })
  return [...lines]
}

/** The functions of timers/promises that wait, under the names that this file gives them. */
function importedSleepers({ body }: SourceFile): string[] {
  return body
    .filter((node) => nameOf(node['source']).endsWith('timers/promises'))
    .flatMap((node) => node['specifiers'])
    .filter(({ imported }) => nameOf(imported) !== 'setImmediate')
    .flatMap(({ local }) => ['', '.setTimeout', '.wait', '.scheduler.wait'].map((member) => local.name + member))
}
