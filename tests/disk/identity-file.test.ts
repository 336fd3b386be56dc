/** Tests `cluster.json`, the identity file next to a member's database. It is either read back intact or detected as damaged. */
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { IdentityFile, type IdentityRecord, readIdentityFile, writeIdentityFile } from '../../src/disk/identity-file.ts'
import { memberId } from '../../src/raft/types.ts'
import { singleMemberBindings } from '../../src/replica/membership/binding-table.ts'
import { bootstrapState } from '../../src/replica/start/bootstrap.ts'
import { eventually } from '../support/eventually.ts'
import { RecordedLog } from '../support/peer-members.ts'
import { scratchDir } from '../support/scratch.ts'

const NOTE: IdentityRecord = {
  clusterId: 'cafe',
  memberId: memberId('a1'),
  members: [{ id: 'a1', name: 'a', peerURLs: ['http://127.0.0.1:1'], clientURLs: [] }],
}

test('reads the identity file back as written, and reports it as unreadable if any byte changes', async () => {
  const directory = await scratchDir()
  expect(await readIdentityFile(directory)).toBeUndefined()
  await writeIdentityFile(directory, NOTE)
  expect(await readdir(directory)).toEqual(['cluster.json'])
  expect(await readIdentityFile(directory)).toEqual(NOTE)
  const path = join(directory, 'cluster.json')
  const bytes = await readFile(path)
  // All but the line's end: what that is does not matter.
  for (let at = 0; at < bytes.length - 1; at++) {
    const changed = Buffer.from(bytes)
    changed[at] = (changed[at] ?? 0) ^ 1
    await writeFile(path, changed)
    expect(await readIdentityFile(directory), `byte ${at}`).toBe('unreadable')
  }
})

test('updates the identity file when a member is added', async () => {
  const directory = await scratchDir()
  const { raft, store } = bootstrapState([{ name: 'a', peerUrls: ['http://127.0.0.1:1'] }], 'a', 'test', {})
  const roster = { data: singleMemberBindings('f1', raft.identity.memberId, 'd1') }
  const keeper = new IdentityFile({ directory, ...raft.identity, store, bindingTable: roster, log: new RecordedLog() })
  onTestFinished(() => keeper.stop())
  const noted = async () => {
    const note = await readIdentityFile(directory)
    return typeof note === 'object' ? note.members.map(({ peerURLs }) => peerURLs[0]) : []
  }
  await eventually('the first note', async () => (await noted()).join() === 'http://127.0.0.1:1')
  const change = { kind: 'putMember', id: 'b2', peerUrls: ['http://127.0.0.1:2'], name: '', clientUrls: [] } as const
  store.apply({ index: 2, term: 1, stampMs: 0 }, { ...change, id: memberId(change.id) })
  await eventually('the newcomer in the note', async () => (await noted()).includes('http://127.0.0.1:2'))
})
