/** Tests that when any single file operation of a member fails, a restart without the fault has all acknowledged writes. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { readContents } from '../../../../src/disk/backup/contents.ts'
import { startServer } from '../../../../src/entry/server.ts'
import { startCluster } from '../../../support/cluster.ts'
import { MUSTERD } from '../../../support/commands.ts'
import { valuesOf } from '../../../support/data-damage.ts'
import { eventually } from '../../../support/eventually.ts'
import { memberArgs } from '../../../support/member-process.ts'
import { sized } from '../../../support/search.ts'
import { keysAt, keysIn, planLone, putAll, SMALL, serves } from './lone.ts'
import { type Fault, SWEEP_MS_MAX, sweep } from './sweep.ts'

vi.setConfig({ testTimeout: SWEEP_MS_MAX })

test.for(sized(['later'], ['first', 'later']))(
  'no acknowledged write is lost when a file operation fails during a %s start',
  async (which) => {
    const { dataDir, url, start, prepare } = await planLone()
    const { original, keys } = which === 'first' ? {} : await prepare()
    await sweep(async (fault) => {
      fault.arm()
      const child = await start(fault, original)
      const more = (await serves(child, fault)) && (await putAll(url, 'more', 1))
      await child.end()
      expect(await keysIn(dataDir)).toMatchObject({ ...keys, ...more })
    })
  },
)

test('no acknowledged write is lost when a file operation fails during checkpoints, log rotation or shutdown', async () => {
  const { dataDir, url, start, prepare } = await planLone()
  const { original, keys } = await prepare()
  await sweep(async (fault) => {
    const child = await start(fault, original)
    await serves(child, fault)
    fault.arm()
    await putAll(url, 'more', 1, 'x'.repeat(600_000))
    const more = await putAll(url, 'more', 260)
    child.kill('SIGTERM')
    await child.exited
    expect(await keysIn(dataDir)).toMatchObject({ ...keys, ...more })
  }, /^EMFILE openat .*keys.*\.log$/)
})

test('a TTL renewal survives a failed file operation in the checkpoint that upgrades the disk format', async () => {
  const { dataDir, url, start } = await planLone()
  await sweep(async (fault) => {
    const child = await start(fault)
    await serves(child, fault)
    await fetch(`${url}/v2/keys/a?value=v&ttl=1000`, { method: 'PUT' })
    const renewed = await fetch(`${url}/muster/v1/renew`, { method: 'POST', body: '{"keys":["/a"],"ttl":9000}' })
    expect(renewed.status).toBe(200)
    fault.arm()
    child.kill('SIGTERM')
    await child.exited
    await using server = await startServer({ dataDir, name: 'm1' })
    expect((await server.client().get('/a', { quorum: true })).node.ttl).toBeGreaterThan(8000)
  }, /\/db\/\d+\.log$/)
})

function hasScrubEnded(log: string, fault: Fault): boolean {
  if (/cannot read the data on the disk again|are intact again/.test(log)) return true
  if (log.includes('being rewritten from memory')) return false
  // It reads the history last, from the newest file back, and stops at one that it cannot read.
  const isCutShort = /^(openat|pread64|close) .*\.events$/.test(fault.failedCall() ?? '')
  const lastCall = `${fault.error === 'EMFILE' ? 'openat' : 'close'} /db/store/history/00000001.events`
  return isCutShort || fault.calls().includes(lastCall)
}

test('no key is lost when a file operation fails during a backup or the scrub that follows it', async () => {
  const { folder, dataDir, url, start, prepare } = await planLone()
  const { original, keys } = await prepare()
  await sweep(async (fault) => {
    const child = await start(fault, original)
    await serves(child, fault)
    fault.arm()
    const bytes = await fetch(`${url}/muster/v1/snapshot`)
      .then((answer) => answer.ok && answer.bytes())
      .catch(() => false)
    // A scrub of intact data writes nothing, so a full disk fails none of its calls.
    if (fault.error !== 'ENOSPC')
      await eventually('the scrub to end', () => child.exit !== undefined || hasScrubEnded(child.stderr, fault))
    await child.end()
    expect(await keysIn(dataDir)).toMatchObject(keys)
    if (!bytes && !fault.isNone) return
    await writeFile(join(folder, 'backup'), bytes)
    expect(Object.fromEntries(valuesOf((await readContents(join(folder, 'backup'))).store))).toMatchObject(keys)
  })
})

test('a follower recovers when a file operation fails while it installs a snapshot', async () => {
  const cluster = await startCluster({ args: [...SMALL, '--event-history=1000'] })
  const leader = await cluster.leader()
  const [follower] = await cluster.followers()
  let [round, misses] = [0, 0]
  await sweep(async function catchUp(fault): Promise<void> {
    await follower.kill()
    const keys = await putAll(leader.url, 'keys', 300, `${++round}`)
    fault.arm()
    const child = fault.start(join(follower.spec.dataDir, 'db/store'), [MUSTERD, ...memberArgs(follower.spec)])
    // On a disk that stays full it may run, and never catch up.
    await child
      .untilOutput(/^musterd is ready|cannot take a snapshot/m)
      .catch((error) => child.exit ?? Promise.reject(error))
    if (fault.isNone) await eventually('the follower to catch up', () => keysAt(follower.url))
    await child.end()
    await follower.start()
    expect(await keysAt(follower.url)).toMatchObject(keys)
    // The leader may not have trimmed its log yet. The run without a fault lists the calls to fail, so it must see a snapshot.
    if (!fault.isNone || child.stderr.includes('installed a snapshot')) return
    expect(++misses, 'runs without a snapshot').toBeLessThan(5)
    await catchUp(fault)
  })
})
