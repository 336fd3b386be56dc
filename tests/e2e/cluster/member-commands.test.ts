/**
 * Tests `muster member` on a cluster that grows from one member. A temporary rejection explains what to wait for, and `--wait` waits for
 * it.
 */
import { expect, test } from 'vitest'
import { ChangingCluster } from '../../support/changing-cluster.ts'
import { type Child, NODE } from '../../support/child.ts'
import { MUSTER } from '../../support/commands.ts'
import { freePort } from '../../support/free-port.ts'
import { MemberProcess } from '../../support/member-process.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

/** A member as `muster member add` says that it is to be started. */
async function planned(added: Child, peerPort: number): Promise<MemberProcess> {
  const initialCluster = JSON.parse(/^ETCD_INITIAL_CLUSTER=(.*)$/m.exec(added.stdout)?.[1] ?? '""')
  const name = JSON.parse(/^ETCD_NAME=(.*)$/m.exec(added.stdout)?.[1] ?? '""')
  const args = ['--initial-cluster-state', 'existing']
  const dataDir = `${await scratchDir()}/${name}`
  return new MemberProcess({ name, dataDir, clientPort: await freePort(), peerPort, initialCluster, args })
}

const idIn = (added: Child): string => / with ID (\w+) /.exec(added.stdout)?.[1] ?? ''

test('adding a third member before the second has started is rejected, or waits with --wait', async () => {
  const cluster = await ChangingCluster.start(['m1'])
  const [m1] = cluster.members
  const muster = (...words: readonly string[]): Child =>
    startChild(NODE, [MUSTER, '--endpoints', m1?.url ?? '', 'member', ...words])
  const [second, third] = [await freePort(), await freePort()]

  const added = muster('add', 'm2', `http://127.0.0.1:${second}`)
  expect(await added.exited).toEqual({ code: 0, signal: null })
  const refused = muster('add', 'm3', `http://127.0.0.1:${third}`)
  expect(await refused.exited).toEqual({ code: 1, signal: null })
  expect(refused.stderr).toBe(
    `the member at http://127.0.0.1:${second} (${idIn(added)}) was added and has not started: start it, or remove it ` +
      '(MUSTER_MEMBERS_UNSETTLED)\nmuster: with --wait 2m this command waits for that by itself\n',
  )
  const early = muster('promote', idIn(added))
  expect(await early.exited).toEqual({ code: 1, signal: null })
  expect(early.stderr).toContain(`member ${idIn(added)} does not vote yet: it has not been started`)

  const impatient = muster('add', '--wait', '1s', 'm3', `http://127.0.0.1:${third}`)
  expect(await impatient.exited).toEqual({ code: 1, signal: null })
  expect(impatient.stderr).toMatch(/^muster: waiting: the member at .*\ngave up waiting: the member at /)

  const voting = muster('promote', '--wait', '1m', idIn(added))
  const patient = muster('add', '--wait', '1m', 'm3', `http://127.0.0.1:${third}`)
  await patient.untilOutput(/^muster: waiting: the member at /m)
  await voting.untilOutput(/^muster: waiting: member /m)
  const m2 = await planned(added, second)
  await cluster.adopt(m2).start()
  expect(await voting.exited).toEqual({ code: 0, signal: null })
  expect(voting.stdout).toBe(`Member ${idIn(added)} votes\n`)
  expect(await patient.exited).toEqual({ code: 0, signal: null })
  expect(patient.stderr).toContain('m2 (')
  const m3 = await planned(patient, third)
  expect(m3.spec.initialCluster?.split(',')).toHaveLength(3)
  await cluster.adopt(m3).start()

  // The third is connected for a moment only, and it is one of the two that would be left.
  const removing = muster('remove', '--wait', '1m', idIn(added))
  expect(await removing.exited).toEqual({ code: 0, signal: null })
  expect(await m2.child.exited).toEqual({ code: 0, signal: null })
})

test('removing the last member fails with an error that says to add another first', async () => {
  const cluster = await ChangingCluster.start(['m1'])
  const [m1] = cluster.members
  if (m1 === undefined) throw new Error('one member was planned')
  const id = await cluster.idOf('m1', m1)
  const child = startChild(NODE, [MUSTER, '--endpoints', m1.url, 'member', 'remove', '--wait', '1m', id])
  expect(await child.exited).toEqual({ code: 1, signal: null })
  expect(child.stderr).toMatch(
    /the only voting member cannot be removed: add another member and start it first \(MUSTER_LAST_MEMBER\)\n$/,
  )
})
