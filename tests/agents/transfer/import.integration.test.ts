/** Tests a complete import between two in-memory servers: what it copies, when it ends, and what it reports. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { CutOver } from '../../../src/agents/transfer/cut-over.ts'
import { type ImportOptions, LiveImport } from '../../../src/agents/transfer/import.ts'
import { newCounts } from '../../../src/agents/transfer/progress.ts'
import { QuorumReader } from '../../../src/agents/transfer/quorum-reader.ts'
import { PathMap } from '../../../src/agents/transfer/tree.ts'
import type { MusterClient } from '../../../src/client/client.ts'
import { eventually } from '../../support/eventually.ts'
import { importOptions, startTransferRig, type TransferRig } from '../../support/transfer-rig.ts'

interface Running {
  readonly source: TransferRig
  readonly target: TransferRig
  readonly said: string[]
  readonly cutOver: CutOver
  start(options?: Partial<ImportOptions>): ReturnType<LiveImport['run']>
}

async function startPair(): Promise<Running> {
  const source = await startTransferRig()
  const target = await startTransferRig()
  // The members in memory share one id.
  Object.defineProperty(source.http.member, 'clusterId', { value: '1111' })
  const said: string[] = []
  const cutOver = new CutOver('follow')
  const report = { phase: (phase: string) => said.push(phase), note: (code: string) => said.push(code) }
  return {
    source,
    target,
    said,
    cutOver,
    start: (options = {}) => new LiveImport(importOptions(source, target, { cutOver, report, ...options })).run(),
  }
}

test('an import copies, follows changes until the cut-over, then verifies', async () => {
  const { source, target, cutOver, said, start } = await startPair()
  await source.client.set('/a', '1')
  await source.client.set('/_h/x', '2', { ttl: 500 })
  const running = start()
  await eventually('that it follows', () => said.includes('following'))
  await source.client.set('/b', '3')
  await source.client.delete('/a')
  await eventually('the changes', async () => (await target.show()).join() === '/_h/,/_h/x=2+500,/b=3')
  await source.client.set('/_h/y', '4')
  cutOver.request('now')
  const { verification, refusedCount } = await running
  expect(verification).toMatchObject({ equal: true, sourceNodes: 4, targetNodes: 4, extras: 0 })
  expect(refusedCount).toBe(0)
  expect(await target.show()).toEqual(['/_h/', '/_h/x=2+500', '/_h/y=4', '/b=3'])
  expect(said).toEqual(['looking', 'copying', 'following', 'verifying'])
})

test('a quiet cut-over waits until the source stops changing', async () => {
  const { source, said, start } = await startPair()
  const cutOver = new CutOver('quiet')
  let writing = true
  let written = 0
  const writes = (async () => {
    for (; writing; written++) await source.client.set(`/k${written % 10}`, `${written}`)
  })()
  onTestFinished(() => {
    writing = false
  })
  const running = start({ cutOver, quietMs: 300 })
  await eventually('that it waits for quiet', () => said.includes('quiet'))
  const from = written
  await eventually('more changes', () => written > from + 100)
  expect(said).not.toContain('verifying')
  writing = false
  await writes
  expect((await running).verification).toMatchObject({ equal: true, sourceNodes: 10 })
})

test('persistent differences are reported after a second verification', async () => {
  const { source, target, said, start } = await startPair()
  await source.client.set('/a', '1')
  await target.client.set('/a/b/c', 'mine').catch(() => undefined)
  const { verification, refused } = await start({ cutOver: new CutOver('now') })
  expect(verification).toMatchObject({ equal: false, differences: [{ path: '/a', kind: 'differs' }], extras: 2 })
  expect(refused).toEqual([{ path: '/a', reason: expect.stringContaining('102') }])
  expect(said.filter((one) => one === 'verifying')).toHaveLength(2)
}, 30_000)

test('refuses to copy between overlapping paths of the same cluster', async () => {
  const { source, start } = await startPair()
  const itself = { target: source.client, cutOver: new CutOver('now') }
  await source.client.set('/a/k', '1')
  for (const [from, to] of [
    ['/', '/'],
    ['/', '/copy'],
    ['/a', '/a/b'],
    ['/a/b', '/a'],
  ] as const) {
    await expect(start({ ...itself, paths: new PathMap(from, to) })).rejects.toThrow('are the same cluster')
  }
  expect((await start({ ...itself, paths: new PathMap('/a', '/ab') })).verification.equal).toBe(true)
  expect(await source.show()).toEqual(['/a/', '/a/k=1', '/ab/', '/ab/k=1'])
})

test('two different clusters with the same cluster id are not mistaken for one', async () => {
  const { source, target, start } = await startPair()
  Object.defineProperty(target.http.member, 'clusterId', { value: '1111' })
  await source.client.set('/a', '1')
  expect((await start({ cutOver: new CutOver('now') })).verification).toMatchObject({ equal: true, extras: 0 })
  expect(await target.show()).toEqual(['/a=1'])
})

test('fails with MUSTER_TRANSFER_TARGET_GONE if the target stays unreachable', async () => {
  const { source, target, said, start } = await startPair()
  // The client tries again by itself for a second or so.
  const running = start({ retryTimeoutMs: 2_000 })
  running.catch(() => undefined)
  await eventually('that it follows', () => said.includes('following'))
  await target.http.close()
  await source.client.set('/a', '1')
  await expect(running).rejects.toMatchObject({ code: 'MUSTER_TRANSFER_TARGET_GONE' })
  expect(said).toContain('waiting')
})

test('stops immediately when aborted', async () => {
  const { said, start } = await startPair()
  const over = new AbortController()
  const running = start({ signal: over.signal })
  running.catch(() => undefined)
  await eventually('that it follows', () => said.includes('following'))
  over.abort(new Error('enough'))
  await expect(running).rejects.toThrow('enough')
})

test('a prefix that is missing on the source is rejected, and mirror mode deletes nothing', async () => {
  const { source, target, start } = await startPair()
  await source.client.set('/services/web', '1')
  await target.client.set('/typo/precious', '1')
  const paths = new PathMap('/typo', '/typo')
  await expect(start({ paths, mirror: true, cutOver: new CutOver('now') })).rejects.toMatchObject({
    code: 'MUSTER_TRANSFER_NOTHING_THERE',
    message: 'the source has nothing at /typo',
  })
  expect(await target.show()).toEqual(['/typo/', '/typo/precious=1'])
  const services = { paths: new PathMap('/services/web', '/services/web'), cutOver: new CutOver('now') }
  expect((await start(services)).verification).toMatchObject({ equal: true, sourceNodes: 1 })
})

test('a copied key that expired early is restored, and is removed when the source key is', async () => {
  const { source, target, cutOver, said, start } = await startPair()
  await source.client.set('/d/k', '1', { ttl: 1 })
  const running = start()
  await eventually('that it follows', () => said.includes('following'))
  await target.client.delete('/d/k')
  await eventually('that it is back', async () => (await target.show()).includes('/d/k=1+1'))
  await source.client.delete('/d', { recursive: true })
  cutOver.request('now')
  expect((await running).verification).toMatchObject({ equal: true, extras: 0, targetNodes: 0 })
  expect(await target.show()).toEqual([])
})

test('hidden keys are copied, verified and removed even if the target cannot list hidden keys', async () => {
  const { source, target, cutOver, said, start } = await startPair()
  await source.client.set('/_h/x', '1')
  await source.client.set('/_h/_deeper/y', '2')
  await source.client.set('/d/_s/k', '3')
  await target.client.set('/_h/x', '1')
  const counts = newCounts()
  const running = start({ targetListsHidden: false, counts })
  await eventually('that it follows', () => said.includes('following'))
  expect(await target.show()).toEqual(await source.show())
  // What was there is seen, though no listing shows it.
  expect(counts.equal).toBe(2)
  await source.client.delete('/d', { recursive: true })
  await eventually('the removal', async () => !(await target.show()).join().includes('/d'))
  await source.client.set('/_late/z', '4')
  await source.client.delete('/_h/x')
  cutOver.request('now')
  const { verification } = await running
  expect(verification).toMatchObject({ equal: true, sourceNodes: 5, targetNodes: 5, extras: 0, settled: 0 })
  expect(await target.show()).toEqual(['/_h/', '/_h/_deeper/', '/_h/_deeper/y=2', '/_late/', '/_late/z=4'])
})

test('a hidden key that could not be copied is reported even if the target cannot list hidden keys', async () => {
  const { source, target, start } = await startPair()
  await source.client.set('/_h/x', '1')
  await target.client.set('/_h/x/mine', '2')
  const { verification } = await start({ targetListsHidden: false, cutOver: new CutOver('now') })
  expect(verification).toMatchObject({ equal: false, differences: [{ path: '/_h/x', kind: 'differs' }], extras: 1 })
}, 30_000)

test.each<[string, (client: MusterClient, round: string) => Promise<unknown>]>([
  ['changed', (client, round) => client.set('/k', `new ${round}`)],
  ['rewritten with the same value', (client) => client.set('/k', 'old')],
  ['created', (client, round) => client.set(`/made/${round}`, 'new')],
  ['removed', (client) => client.delete('/gone')],
])('a key that is %s during verification is not reported as a difference', async (_, change) => {
  const { source, target, said, start } = await startPair()
  await source.client.set('/k', 'old')
  await source.client.set('/gone', 'old')
  // The target is read only when the source has been read and what then happened there has been carried over.
  const list = target.client.list.bind(target.client)
  const verdicts = (): number => said.filter((one) => one === 'verifying').length
  let disturbed = 0
  vi.spyOn(target.client, 'list').mockImplementation(async (path, options) => {
    if (verdicts() > disturbed) {
      disturbed += 1
      await change(source.client, `${disturbed}`)
      await eventually('the change', async () => (await target.show()).join() === (await source.show()).join())
    }
    return list(path, options)
  })
  const { verification } = await start({ cutOver: new CutOver('now') })
  expect(verification).toMatchObject({ equal: true, differenceCount: 0, differences: [] })
  expect(verdicts()).toBe(1)
})

test('a source without a quorum is copied only with --local', async () => {
  const { source, target, start } = await startPair()
  await source.client.set('/a', 'old')
  source.http.member.refusal = 'MUSTER_NO_LEADER'
  const options = { cutOver: new CutOver('now'), retryTimeoutMs: 0 }
  await expect(start(options)).rejects.toThrow(/no majority confirms.*--local/)
  expect(await target.show()).toEqual([])
  expect((await start({ ...options, skipsSourceQuorum: true })).verification.equal).toBe(true)
  expect(await target.show()).toEqual(['/a=old'])
})

test.each(['source', 'target'] as const)(
  'the import fails without a verification result if the %s loses its quorum',
  async (side) => {
    const pair = await startPair()
    const running = pair.start({ retryTimeoutMs: 0 })
    await eventually('that it follows', () => pair.said.includes('following'))
    pair[side].http.member.refusal = 'MUSTER_NO_LEADER'
    pair.cutOver.request('quiet')
    await expect(running).rejects.toThrow(new RegExp(`the ${side} has not answered.*no majority confirms`))
  },
)

test("reads fail with MUSTER_TRANSFER_CLUSTER_REPLACED when the source's index goes backwards", async () => {
  const [before, wiped] = [await startTransferRig(), await startTransferRig()]
  await before.client.set('/a', '1')
  const reader = new QuorumReader(before.client)
  await reader.position()
  Object.defineProperty(before.http.member, 'store', { value: wiped.http.member.store })
  await expect(reader.list('/')).rejects.toMatchObject({ code: 'MUSTER_TRANSFER_CLUSTER_REPLACED' })
})

test('refuses to mirror a source that has only service registrations, which would empty the target', async () => {
  const { source, target, start } = await startPair()
  await source.client.set('/_muster_snapshot', '{}')
  await source.client.set('/services/web', '1', { ttl: 500 })
  await target.client.set('/config/db', 'precious')
  await expect(start({ cutOver: new CutOver('now'), mirror: true })).rejects.toThrow('would empty the target')
  expect(await target.show()).toContain('/config/db=precious')
})
