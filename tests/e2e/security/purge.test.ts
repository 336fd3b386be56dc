/**
 * Tests that a purged secret is removed from the history, from later backups and from every member's files, whatever state that member was
 * in.
 */

import { randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { readSnapshot } from '../../../src/disk/backup/format.ts'
import { startCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { filesWith } from '../../support/files-with.ts'

/** Random, so that no compression hides it from a search. */
const newSecret = () => randomBytes(24).toString('base64url')

async function restart(cluster) {
  await Promise.all(cluster.running.map((member) => member.terminate()))
  await cluster.start()
}

async function expectGone(cluster, secret) {
  for (const member of cluster.members) {
    await using client = new MusterClient({ endpoints: [member.url], syncMs: 0 })
    const history = JSON.stringify(await client.history('/', { quorum: true, limit: 10_000 }))
    expect(history).not.toContain(secret)
    expect(history).toContain('harmless')
    const { chunks } = await readSnapshot(
      'the backup',
      Readable.fromWeb((await fetch(`${member.url}/muster/v1/snapshot`)).body),
    )
    const backup = Buffer.concat(await Array.fromAsync(chunks()))
    expect([backup.includes(secret), backup.includes('harmless')]).toEqual([false, true])
    await eventually(`the files of ${member.name}`, () => expect(filesWith(secret, member)).toEqual([]) ?? true)
  }
}

test('a purge erases a secret from memory and disk, including overwritten values, transactions and deleted directories', async () => {
  const cluster = await startCluster({ args: ['--event-history', '20'] })
  await using client = new MusterClient({ endpoints: cluster.urls })
  const secret = newSecret()
  const store = async () => {
    await client.set('/app/db/password', secret)
    await client.set('/app/db/password', secret + newSecret().repeat(100))
    const { index } = await client.txn({
      changes: [
        { action: 'set', key: '/app/db/password', value: secret },
        { action: 'set', key: '/app/other', value: 'harmless' },
      ],
    })
    return [index, (await client.delete('/app', { recursive: true })).node.modifiedIndex]
  }
  // Beyond the watchers' window, then in it and on the disk, then only in memory and in the log.
  await store()
  for (let at = 0; at < 30; at += 1) await client.set('/busy', '', { ttl: 600 })
  await restart(cluster)
  await store()
  await restart(cluster)
  const [transaction, removal] = await store()
  await cluster.untilEqual()
  for (const member of cluster.members) expect(filesWith(secret, member).length).toBeGreaterThan(1)

  await eventually(
    'a purge',
    async () =>
      (await client.request('POST', '/muster/v1/purge', { body: { key: '/app/db/password' } })).status === 200,
  )
  await expectGone(cluster, secret)
  await expect(client.revert(transaction)).rejects.toThrow('only a part of the transaction')
  await expect(client.revert(removal)).rejects.toThrow('were not kept')
  const watch = await client.request('GET', `/v2/keys/app?wait=true&recursive=true&waitIndex=${transaction}`)
  expect(JSON.parse(watch.text).errorCode).toBe(401)
  await client.set('/app/db/password', 'later')
  await restart(cluster)
  await expectGone(cluster, secret)
  expect((await client.history('/app/db/password', { quorum: true })).events[0].node.value).toBe('later')
})

test('a purge completes on members killed right after it, and on a member that was down and needs a snapshot', async () => {
  const cluster = await startCluster()
  await using client = new MusterClient({ endpoints: cluster.urls })
  const purge = (key) => client.request('POST', '/muster/v1/purge', { body: { key } })
  await eventually('the level', async () => (await purge('/nothing')).status === 200)
  const secret = newSecret()
  await client.set('/other', 'harmless')
  await client.set('/password', secret)
  await client.delete('/password')
  await restart(cluster)
  const [away] = await cluster.followers()
  await away.terminate()
  expect(filesWith(secret, away)).not.toEqual([])
  expect((await purge('/password')).status).toBe(200)
  await Promise.all(cluster.running.map((member) => member.kill()))
  const others = cluster.members.filter((member) => member !== away)
  await Promise.all(others.map((member) => member.start()))
  for (const member of others) await member.child.untilOutput(/rewritten without the purged values/)
  await away.start()
  await expectGone(cluster, secret)
})
