/** Verifies docs/patroni.md: Patroni runs with the login that the page creates, and behaves as documented when muster is unavailable. */
import { readFileSync } from 'node:fs'
import { chmod, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { ROOT } from '../support/child.ts'
import { eventually } from '../support/eventually.ts'
import { startMachines } from '../support/muster-machines.ts'
import { commandBlocks } from '../support/page-blocks.ts'
import { makeScratchDir } from '../support/scratch.ts'
import { PatroniNode, patroniVersion } from './patroni.ts'

const PAGE = 'docs/patroni.md'
const MS_MAX = 60_000

test.skipIf(patroniVersion() === undefined)(
  'Patroni works when set up as in docs/patroni.md (requires patroni, postgresql and root)',
  async () => {
    const blocks = commandBlocks(PAGE).map(({ commands }) => commands)
    expect(blocks, 'run the new block here').toHaveLength(2)
    const [login = '', look = ''] = blocks
    const [, settings = ''] = /^```yaml\n(.*?)^```$/ms.exec(readFileSync(join(ROOT, PAGE), 'utf8')) ?? []
    const { hosts, ...user } = parse(settings).etcd as { hosts: string[]; username: string; password: string }
    const machines = await startMachines(['a', 'b', 'c'])
    const [a, b, c] = machines
    if (a === undefined || b === undefined || c === undefined) throw new Error('three were planned')
    expect(hosts).toHaveLength(machines.length)
    await a.run('muster user add root:ROOT-PASSWORD; muster auth enable')
    await a.run(login)

    const folder = await makeScratchDir()
    // The user postgres has to get through it to its own folder.
    await chmod(folder, 0o711)
    const served = {
      urls: machines.map(({ url }) => url),
      caFile: undefined,
      certificate: undefined,
      cluster: undefined,
    }
    const node = await PatroniNode.make('pg1', folder, served, user)
    onTestFailed(() => console.error(node.output.slice(-6000)))
    onTestFinished(async () => {
      await node.stop()
      await rm(folder, { recursive: true, force: true, maxRetries: 3 })
    })
    const takesWrites = (isSo: boolean) => (): boolean => {
      try {
        return node.sql('SELECT pg_is_in_recovery()') === (isSo ? 'f' : 't')
      } catch {
        return false
      }
    }
    node.start()
    await eventually('a primary', takesWrites(true), MS_MAX)

    // The tests' Patroni has another scope than the page's.
    const show = (): Promise<string> => a.run(look.replaceAll('/service/shop', '/service/muster'))
    // A new PostgreSQL takes writes before its Patroni has finished the bootstrap and taken the lock.
    const shown = await eventually('the leader key', show, MS_MAX)
    expect(shown).toMatch(/^pg1\n/)
    expect(shown).toContain('/service/muster/members/pg1\n')

    await Promise.all([a, b].map((machine) => machine.run('systemctl stop musterd')))
    await eventually('the primary to be read-only', takesWrites(false), MS_MAX)
    await Promise.all([a, b].map((machine) => machine.run('systemctl start musterd')))
    await eventually('it to take writes again', takesWrites(true), MS_MAX)
  },
)
