/** Tests that a snapshot of a running cluster can be restored as a new cluster with the same keys, users and TTLs. */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { MUSTER } from '../../support/commands.ts'
import { type EventJson, KeysClient } from '../../support/keys-client.ts'
import { MemberProcess, planMembers } from '../../support/member-process.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

/** Runs the tool; its output. Fails the test when it fails. */
async function muster(...words: readonly string[]): Promise<string> {
  const child = startChild(NODE, [MUSTER, ...words])
  const { code } = await child.exited
  expect([code, child.stderr]).toEqual([0, ''])
  return child.stdout
}

interface Told {
  readonly digest: string
  readonly index: number
  readonly clusterId: string
}

const told = (text: string): Told => JSON.parse(text)

test('three members are restored from one file, and start as one cluster with the same tree', async () => {
  const old = await startCluster()
  const { client, urls } = old
  for (let number = 0; number < 50; number += 1)
    await client.put(urls[number % 3] ?? '', `/a/${number}`, { value: number })
  await client.put(urls[0] ?? '', '/_hidden/key', { value: 'x', ttl: 3600 })
  const patient = ['--timeout', '30s', '--total-timeout', '60s', '--endpoints', urls.join()]
  await muster('user', 'add', 'root:secret', ...patient)
  // Its standard error has a hint about guests.
  expect((await startChild(NODE, [MUSTER, 'auth', 'enable', '--keep-guest-access', ...patient]).exited).code).toBe(0)

  const folder = await scratchDir()
  const file = join(folder, 'backup.snap')
  const login = ['--username', 'root:secret']
  const saved = told(await muster('snapshot', 'save', file, '--json', ...login, '--endpoints', urls[1] ?? ''))
  const before = (await client.json(urls[0] ?? '', '/v2/keys/a?recursive=true&sorted=true')) as EventJson

  // With the majority gone, there is what the last one has, on request.
  const [last, ...others] = await old.followers()
  await Promise.all([...others, await old.leader()].map((member) => member.kill()))
  const alone = ['--json', ...login, '--endpoints', last?.url ?? '']
  const unsure = startChild(NODE, [MUSTER, 'snapshot', 'save', `${file}0`, ...alone])
  expect((await unsure.exited).code).toBe(1)
  expect(unsure.stderr).toContain('with --local a member gives what it has')
  expect(told(await muster('snapshot', 'save', `${file}0`, '--local', ...alone)).clusterId).toBe(saved.clusterId)
  await old.end()

  const specs = await planMembers(['n1', 'n2', 'n3'], folder)
  const members = specs.map((spec) => new MemberProcess(spec))
  onTestFinished(async () => {
    await Promise.all(members.filter(({ running }) => running).map((member) => member.kill()))
  })
  const restored: Told[] = []
  for (const { name, dataDir, initialCluster = '', peerPort } of specs) {
    const words = ['--name', name, '--data-dir', dataDir, '--initial-cluster', initialCluster]
    const peer = ['--initial-advertise-peer-urls', `http://127.0.0.1:${peerPort}`]
    restored.push(told(await muster('snapshot', 'restore', file, '--json', ...words, ...peer)))
  }
  expect(new Set(restored.map(({ clusterId }) => clusterId)).size).toBe(1)
  expect(restored[0]?.clusterId).not.toBe(saved.clusterId)
  expect(restored.map(({ digest }) => digest)).toEqual([saved.digest, saved.digest, saved.digest])

  for (const member of members) member.spawn()
  await Promise.all(members.map((member) => member.untilReady()))
  const keys = new KeysClient()
  onTestFinished(() => keys.close())
  const url = members[2]?.url ?? ''
  expect(((await keys.json(url, '/v2/keys/a?recursive=true&sorted=true')) as EventJson).node).toEqual(before.node)
  const again = told(await muster('snapshot', 'save', `${file}2`, '--json', ...login, '--endpoints', url))
  expect(again.digest).toBe(saved.digest)
  expect(again.index).toBeGreaterThan(saved.index + 1_000_000)

  const refused = startChild(NODE, [MUSTER, 'snapshot', 'save', `${file}3`, '--endpoints', url])
  expect((await refused.exited).code).toBe(1)
  expect(refused.stderr).toContain('--role muster:backup')
})
