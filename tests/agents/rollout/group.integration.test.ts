/** Tests when a change becomes a rollout version, and when a participant counts as running that version. */

import { expect, onTestFinished, test, vi } from 'vitest'
import { Debounce } from '../../../src/agents/feeds/debounce.ts'
import { DocumentSource } from '../../../src/agents/feeds/document-source.ts'
import { PathWatcher } from '../../../src/agents/feeds/follower.ts'
import { RolloutGroup } from '../../../src/agents/rollout/group.ts'
import { readCohorts } from '../../../src/agents/rollout/version-reader.ts'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { statusesOf } from '../../../src/rollout/status.ts'
import { startRenderRig } from '../../support/render-rig.ts'

/** A copy that follows /app. `refresh` stands for writing its files and reloading. */
async function startCopy(supervisor, refresh = async () => {}, problem = () => {}) {
  const { client, log } = await startRenderRig()
  await client.set('/app/value', 'one')
  const follower = new PathWatcher(new DocumentSource(client, log), log)
  await follower.follow(new Set(['/app']))
  const times = { settleMs: 0, ttlSeconds: 15, wait: { minMs: 50, maxMs: 50 } }
  const group = new RolloutGroup({
    ...times,
    supervisor,
    client,
    log,
    group: 'web',
    name: 'a',
    batchFraction: 1,
    live: [],
  })
  onTestFinished(async () => {
    await group.close()
    await follower.close()
  })
  const user = {
    fallback: { setTrusted() {} },
    refresh,
    get problem() {
      return problem()
    },
  }
  return { client, log, group, keys: group.attach(follower, ['/app'], user) }
}

test('a rollout proceeds even if the keys never stop changing', async () => {
  const { client, keys } = await startCopy(new Supervisor())
  const value = () => keys.snapshot('/app')?.values.get('/app/value')
  await expect.poll(value).toBe('one')

  // With many instances, the next burst has begun whenever the lead looks.
  const waits = vi.spyOn(Debounce.prototype, 'isPending', 'get').mockReturnValue(true)
  onTestFinished(() => waits.mockRestore())
  for (const wanted of ['two', 'three']) {
    await client.set('/app/value', wanted)
    await expect.poll(value).toBe(wanted)
  }
})

test('the error that causes a version to be refused is logged, but not written to the store', async () => {
  let problem: string | undefined
  const supervisor = new Supervisor()
  await supervisor.start()
  onTestFinished(() => supervisor.stop())
  const refresh = async (isOnTrial) => {
    problem = isOnTrial ? 'check_cmd said Zq9' : undefined
  }
  const { client, log } = await startCopy(supervisor, refresh, () => problem)
  const status = async () => statusesOf(await readCohorts(client, 'web'))[0]
  await expect.poll(status).toMatchObject({ phase: 'done', updated: 1 })
  await client.set('/app/value', 'bad')
  await expect.poll(status).toMatchObject({ failure: { reason: expect.stringContaining('see the log') } })
  expect(JSON.stringify(await client.get('/_rollouts', { recursive: true }))).not.toContain('Zq9')
  expect(log.lines).toContain('error refusing the new version: check_cmd said Zq9')
})

test('a participant learns that its version is confirmed while one of its requests hangs', async () => {
  const supervisor = new Supervisor()
  await supervisor.start()
  onTestFinished(() => supervisor.stop())
  const { client, group } = await startCopy(supervisor)
  const status = async () => statusesOf(await readCohorts(client, 'web'))[0]
  await expect.poll(status).toMatchObject({ phase: 'done', updated: 1 })

  // The answer to the last roll call arrives, and its response does not.
  const response = Promise.withResolvers()
  onTestFinished(response.resolve)
  const txn = client.txn.bind(client)
  let rollCalls = 0
  vi.spyOn(client, 'txn').mockImplementation(async (body, options) => {
    const result = await txn(body, options)
    if (body.changes.some(({ value }) => value?.includes('"passed"')) && ++rollCalls === 2) await response.promise
    return result
  })
  await client.set('/app/value', 'two')
  await expect.poll(() => rollCalls).toBe(2)
  await expect.poll(() => group.isOnTrial).toBe(false)
})

test.for([
  ['that the agent does not run itself', undefined],
  ['that previously watched other paths', { argv: ['sleep', '600'] }],
])('a program %s does not count as updated until it has received its first version', async ([, program]) => {
  const supervisor = new Supervisor({ program })
  onTestFinished(() => supervisor.stop())
  if (program !== undefined) await supervisor.start()
  const reload = Promise.withResolvers()
  const { client } = await startCopy(supervisor, () => reload.promise)
  const status = async () => statusesOf(await readCohorts(client, 'web'))[0]

  await expect.poll(async () => (await status())?.copies[0].version).toBeDefined()
  expect(await status()).toMatchObject({ phase: 'rolling', updated: 0 })
  reload.resolve()
  await expect.poll(status).toMatchObject({ phase: 'done', updated: 1 })
})
