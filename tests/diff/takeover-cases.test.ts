/** Tests takeovers from a real etcd that the random tests do not cover: a large v3 API database, and a learner's machine. */
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readEtcd } from '../../src/disk/etcd/read-etcd.ts'
import { startServer } from '../../src/entry/server.ts'
import { isEtcdInstalled } from '../support/etcd.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir } from '../support/scratch.ts'
import { choosePlaces, EtcdLife } from './takeover-life.ts'
import type { TakeoverPlan } from './takeover-plan.ts'

const withEtcd = test.skipIf(!isEtcdInstalled())

async function startLife(): Promise<EtcdLife> {
  const plan: TakeoverPlan = { snapshotCount: 100_000, hasWalDir: false, steps: [], end: 'stop' }
  const life = new EtcdLife(plan, await choosePlaces(), await scratchDir(), () => {})
  onTestFinished(() => life.stop('kill'))
  await life.start()
  return life
}

withEtcd('etcd data is reported as having v3 keys until the last v3 key is deleted', async () => {
  const life = await startLife()
  const ask = async (path: string, json: object): Promise<void> => {
    const answer = await fetch(`${life.first.url}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(json) })
    expect(answer.status, await answer.text()).toBe(200)
  }
  const usesApi3 = async (): Promise<boolean> => {
    await life.stop('stop')
    return (await readEtcd(life.first.dataDir)).hasV3Keys
  }
  await ask('put', { key: btoa('a'), value: btoa('the oldest') })
  // Many pages, some of which run over.
  for (let at = 0; at < 60; at += 1) await ask('put', { key: btoa(`b${at}`), value: btoa('x'.repeat(at * 100)) })
  await ask('deleterange', { key: btoa('b'), range_end: btoa('c') })
  expect(await usesApi3()).toBe(true)
  await life.start()
  await ask('deleterange', { key: btoa('a') })
  expect(await usesApi3()).toBe(false)
})

withEtcd(
  'an etcd learner that is restarted as its error message advises receives all keys and becomes a voter',
  async () => {
    const life = await startLife()
    await life.take({ kind: 'join', isPromoted: false })
    await life.take({ kind: 'put', path: 'key', value: 'x', ttl: undefined, condition: '', shape: '' })
    await life.stop('kill')
    const initialCluster = Object.fromEntries(life.running.map(({ name, peerUrl }) => [name, peerUrl]))
    const [voter, learner] = life.running.map(({ name, dataDir }) => ({ name, dataDir, initialCluster }))
    await using first = await startServer(voter)
    await expect(startServer(learner)).rejects.toThrow(/is a learner; .* --initial-cluster-state=existing/)
    const dataDir = learner?.dataDir ?? ''
    await rename(join(dataDir, 'member'), `${dataDir}-old`)
    await using second = await startServer({ ...learner, initialClusterState: 'existing' })
    expect(second.memberId).toBe(life.second?.id)
    expect((await fetch(`${second.url}/v2/keys/key?quorum=true`)).status).toBe(200)
    await eventually('the learner to vote', async () => {
      const status = (await (await fetch(`${first.url}/muster/v1/status`)).json()) as { learners: readonly string[] }
      return status.learners.length === 0
    })
  },
)
