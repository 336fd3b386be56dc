/**
 * Tests mass expiry detection. Instances that stop renewing together raise an alarm, and `--hold-mass-expiry` keeps them for a limited
 * time. All other keys expire normally.
 */

import { expect, test, vi } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { makeInstance, renderRecord } from '../../../src/catalog/record.ts'
import { restoredState } from '../../../src/disk/backup/restore.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { Lease } from '../../../src/server/catalog/lease.ts'
import { MassExpiryMonitor } from '../../../src/server/catalog/mass-expiry.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'

const FIVE = ['a', 'b', 'c', 'd', 'e']

/** A service with a TTL of 30 s, on a store whose time passes a second at a time. */
async function fleet(ids, { holdMs = 100_000, everyS = 10, hasRecords = true } = {}) {
  const store = new StateMachine()
  let seconds = 0
  const apply = (command) => store.apply({ index: store.appliedIndex + 1, term: 1, stampMs: seconds * 1000 }, command)
  const set = (path, value) =>
    apply({ kind: 'set', path, value, dir: false, ttl: { ms: 30_000, expirationMs: Date.now() }, refresh: false })
  apply({ kind: 'raiseLevel', to: 2 })
  const replica = {
    store,
    alarms: new Alarms(SILENT_LOG),
    roleView: { role: 'leader' },
    clockNowMs: () => seconds * 1000,
    write: (command, done) => done(apply(command)),
  }
  const newWatch = (freshness = { ageMs: 0, wasConfirmed: true }) =>
    new MassExpiryMonitor({ replica, holdMs, log: SILENT_LOG, clock: { wallMs: Date.now }, freshness, leasesMax: 1e6 })
  const names = (path) => [...(store.tree.find(path)?.children.keys() ?? [])].sort()
  const rig = {
    ...{ apply, set, store, replica, newWatch, watch: newWatch(), renewing: ids, singles: [] },
    listed: () => names('/services/web').filter((name) => name !== '_meta'),
    marked: () =>
      names('/services/web/_meta')
        .filter((name) => name.includes('~'))
        .map((name) => name[0]),
    alarm: () => replica.alarms.list()[0]?.text,
    renew(id) {
      const record = renderRecord(makeInstance({ name: 'web', id, host: 'h', port: 80, ttl: 30, since: '2026' }))
      const paths = [`/services/web/_meta/${id}`, `/services/web/${id}`]
      if (hasRecords && paths.every((path) => store.tree.find(path)))
        return apply({ kind: 'renew', renewals: [{ paths, ttl: { ms: 30_000, expirationMs: Date.now() } }] })
      if (hasRecords) set(`/services/web/_meta/${id}`, record)
      set(`/services/web/${id}`, 'h:80')
    },
    async pass(count) {
      for (let left = count; left > 0; left--) {
        seconds += 1
        for (const id of rig.renewing) if ((seconds + 2 * ids.indexOf(id)) % everyS === 0) rig.renew(id)
        if (seconds % 10 === 0) for (const name of rig.singles) set(`/services/${name}/1`, 'h:80')
        apply({ kind: 'expire', term: 1 })
        await rig.watch.scan()
      }
    },
  }
  await rig.pass(60)
  expect([rig.listed(), rig.alarm()]).toEqual([ids, undefined])
  return rig
}

test('without --hold-mass-expiry, raises an alarm before the first TTL expires and clears it on recovery', async () => {
  const rig = await fleet(FIVE, { holdMs: 0 })
  rig.renewing = []
  await rig.pass(14)
  expect([rig.listed(), rig.alarm()]).toEqual([FIVE, expect.stringMatching(/"web".*missed a renewal/)])
  await rig.pass(120)
  expect([rig.listed(), rig.alarm()]).toEqual([[], expect.stringMatching(/expired without deregistering/)])
  rig.renewing = FIVE
  await rig.pass(10)
  expect(rig.alarm()).toBeUndefined()
})

test('a member that has just started raises no alarm over renewals that it has not applied yet', async () => {
  const rig = await fleet(FIVE, { holdMs: 0 })
  const freshness = { ageMs: 0, wasConfirmed: false }
  rig.watch = rig.newWatch(freshness)
  rig.renewing = []
  await rig.pass(14)
  expect(rig.alarm()).toBeUndefined()
  freshness.wasConfirmed = true
  await rig.pass(1)
  expect(rig.alarm()).toMatch(/missed a renewal/)
})

test.each([true, false])(
  'instances that all stop renewing are held once, even across a leader change, then expire (records: %s)',
  async (hasRecords) => {
    const rig = await fleet(FIVE, { hasRecords })
    rig.renewing = []
    rig.set('/services/web/setting', 'no address')
    await rig.pass(60)
    expect([rig.listed(), rig.marked(), rig.watch.totals.unconfirmed]).toEqual([FIVE, FIVE, 5])
    rig.watch = rig.newWatch()
    await rig.pass(60)
    expect(rig.listed()).toEqual(FIVE)
    await rig.pass(11)
    expect([rig.listed(), rig.marked()]).toEqual([[], []])
    expect(rig.alarm()).toMatch(/expired/)
    await rig.pass(901)
    expect(rig.alarm()).toBeUndefined()
  },
)

test('a renewal ends the hold and restores the normal TTL', async () => {
  const rig = await fleet(FIVE)
  rig.renewing = []
  await rig.pass(40)
  rig.renewing = FIVE
  await rig.pass(10)
  expect([rig.marked(), rig.alarm()]).toEqual([[], undefined])
  rig.renewing = FIVE.slice(1)
  await rig.pass(30)
  expect(rig.listed()).toEqual(FIVE.slice(1))
})

test('a hold is not applied to an instance that renews just before the hold is written', async () => {
  const rig = await fleet(FIVE)
  const { write } = rig.replica
  rig.replica.write = (command, done) => {
    for (const id of FIVE) rig.renew(id)
    write(command, done)
  }
  rig.renewing = []
  await rig.pass(14)
  expect(rig.store.tree.find('/services/web/e').deadlineMs - rig.store.clockMs).toBeLessThanOrEqual(30_000)
})

test.each([
  ['one of five instances', FIVE, 1],
  ['one of two instances', ['a', 'b'], 1],
  ['the only instance', ['a'], 1],
  ['three of six instances', [...FIVE, 'f'], 3],
  ['all clients queued for a lock', ['1', '2', '3'].map((place) => place.padStart(20, '0')), 3],
])('expires on time and raises no alarm when renewals stop for %s', async (_, ids, dead) => {
  const rig = await fleet(ids)
  rig.renewing = ids.slice(dead)
  await rig.pass(30)
  expect([rig.listed(), rig.alarm()]).toEqual([ids.slice(dead), undefined])
})

test('neither deregistering nor renewing late in the TTL triggers a hold or an alarm', async () => {
  const rig = await fleet(FIVE, { everyS: 24, hasRecords: false })
  rig.replica.write = () => expect.unreachable('nothing is held')
  await rig.pass(60)
  rig.renewing = []
  for (const id of FIVE) rig.apply({ kind: 'delete', path: `/services/web/${id}` })
  await rig.pass(35)
  expect(rig.alarm()).toBeUndefined()
})

test('the alarm omits the names of services that guests may not read', async () => {
  const rig = await fleet(FIVE)
  rig.apply({ kind: 'auth', prevAuthIndex: 0, puts: [{ key: 'enabled', value: 'true' }] })
  rig.renewing = []
  await rig.pass(30)
  expect(rig.alarm()).toMatch(/^in 1 service named in the log, /)
})

test('while one instance keeps renewing, the dead instances expire on time and raise an alarm', async () => {
  const rig = await fleet(FIVE)
  rig.replica.write = () => expect.unreachable('nothing is held')
  rig.renewing = ['e']
  await rig.pass(30)
  expect([rig.listed(), rig.alarm()]).toEqual([['e'], expect.stringMatching(/expired/)])
})

test('expiring instances are not held when the service has an instance without a TTL', async () => {
  const rig = await fleet(FIVE)
  rig.apply({ kind: 'set', path: '/services/web/fixed', value: 'h:80', dir: false, refresh: false })
  rig.renewing = []
  await rig.pass(30)
  expect(rig.listed()).toEqual(['fixed'])
})

test('after the first held instance renews, the others expire unless they renew within 15 s', async () => {
  const rig = await fleet(FIVE)
  rig.renewing = []
  await rig.pass(49)
  rig.renewing = ['a']
  await rig.pass(15)
  expect(rig.listed()).toEqual(FIVE)
  rig.renew('b')
  await rig.pass(2)
  expect([rig.listed(), rig.marked()]).toEqual([['a', 'b'], []])
  expect(rig.store.tree.find('/services/web/_meta/c')).toBeUndefined()
})

test('a single renewal during an outage does not release the held instances, and its instance is not held', async () => {
  const rig = await fleet(FIVE)
  rig.renewing = []
  await rig.pass(40)
  rig.renew('new')
  await rig.pass(30)
  expect(rig.listed()).toEqual(FIVE)
})

test.each([
  ['a renewal', (rig, id) => rig.renew(id)],
  ['a restarted agent', (rig, id) => rig.set(`/services/web/${id}`, 'h:80')],
])('an instance is held again after %s gets through during the outage', async (_, slipThrough) => {
  const rig = await fleet(FIVE, { holdMs: 900_000 })
  rig.renewing = []
  for (const id of FIVE) {
    await rig.pass(40)
    slipThrough(rig, id)
  }
  await rig.pass(40)
  expect([rig.listed(), rig.marked()]).toEqual([FIVE, FIVE])
})

test('an instance held in an earlier outage expires on time if it is the only one left in its service', async () => {
  const rig = await fleet(FIVE)
  rig.renewing = []
  await rig.pass(40)
  rig.renewing = ['a']
  await rig.pass(60)
  expect(rig.listed()).toEqual(['a'])
  rig.renewing = []
  await rig.pass(30)
  expect(rig.listed()).toEqual([])
})

test('a two-instance service is always held, and a single instance only when the whole fleet stops renewing', async () => {
  const rig = await fleet(['a', 'b'])
  const names = Array.from({ length: 8 }, (_, at) => `app${at}`)
  const listed = () => names.filter((name) => rig.store.tree.find(`/services/${name}/1`))
  rig.singles = names
  await rig.pass(30)
  Object.assign(rig, { renewing: [], singles: names.slice(1) })
  await rig.pass(60)
  expect([rig.marked(), listed()]).toEqual([['a', 'b'], names.slice(1)])
  rig.singles = []
  await rig.pass(40)
  expect([listed(), rig.watch.totals.services]).toEqual([names.slice(1), 8])
})

test('if the instance that stopped first is held, so is the one that stopped last', async () => {
  const listedByGap = []
  for (let gapS = 0; gapS < 30; gapS++) {
    const rig = await fleet(['a', 'b'])
    rig.renewing = []
    for (const id of ['a', 'b']) rig.renew(id)
    for (let left = gapS; left > 0; left--) {
      await rig.pass(1)
      if (left % 10 === 1) rig.renew('b')
    }
    await rig.pass(40)
    listedByGap.push(rig.listed().join(''))
  }
  expect(listedByGap.join(' '), 'both up to a gap of at least one renewal, then neither').toMatch(/^(ab ){11,} *$/)
})

test('an agent that missed a renewal just before the outage is held, even if scans are far apart', async () => {
  for (let phase = 0; phase < 10; phase++) {
    const rig = await fleet(['a', 'b'])
    rig.renewing = ['b']
    await rig.pass(19)
    rig.renewing = []
    for (const id of ['a', 'b']) rig.renew(id)
    await rig.pass(1)
    const { watch } = rig
    for (let second = 0; second < 40; second++) {
      rig.watch = second % 10 === phase ? watch : { scan() {} }
      await rig.pass(1)
    }
    expect(rig.listed(), `phase ${phase}`).toEqual(['a', 'b'])
  }
})

test('without --hold-mass-expiry, raises an alarm when many single-instance services expire together', async () => {
  const rig = await fleet(['a'], { holdMs: 0 })
  rig.singles = ['x', 'y', 'z']
  await rig.pass(30)
  rig.singles = []
  await rig.pass(100)
  expect(rig.alarm()).toMatch(/^in "x", "y", "z", most instances expired/)
})

test('instances restored from a backup are not held', async () => {
  const rig = await fleet(FIVE)
  const members = [{ name: 'm', peerUrls: ['http://m:2380'] }]
  restoredState(
    { store: rig.store, header: { clockMs: 0 }, fileDigest: '' },
    { name: 'm', token: 't', indexAhead: 0, members },
  )
  Object.assign(rig, { renewing: [], watch: rig.newWatch() })
  await rig.pass(30)
  expect(rig.listed()).toEqual([])
})

test.each([
  ['with a condition', 'compareAndSwap', false],
  ['without a condition', 'set', false],
  ['for longer than the history of a restarted member', 'compareAndSwap', true],
])('locks expire on time and are not held when they were renewed %s', async (_, kind, restarts) => {
  const rig = await fleet([])
  const ttl = { ms: 30_000, expirationMs: Date.now() }
  for (const each of ['create', kind, kind]) {
    for (const id of FIVE)
      rig.apply({
        kind: each,
        path: `/services/web/${id}`,
        value: 'h:1',
        prevValue: 'h:1',
        prevIndex: 0,
        ttl,
        dir: false,
      })
    await rig.pass(10)
  }
  if (restarts) rig.store.history.clearUpTo(rig.store.storeIndex)
  if (restarts) rig.watch = rig.newWatch()
  await rig.pass(19)
  expect(rig.listed()).toEqual(FIVE)
  await rig.pass(1)
  expect([rig.listed(), rig.alarm()]).toEqual([[], undefined])
})

test('skips per-instance checks while all instances renew, and raises no alarm when they deregister', async () => {
  const rig = await fleet(FIVE)
  using noted = vi.spyOn(Lease.prototype, 'update')
  await rig.pass(95)
  expect(noted).not.toHaveBeenCalled()
  rig.renewing = ['a']
  for (const id of FIVE.slice(1))
    rig.apply({ kind: 'delete', path: `/services/web/${id}`, dir: false, recursive: false })
  await rig.pass(1)
  expect([noted.mock.calls.length, rig.alarm()]).toEqual([1, undefined])
})

test('scans a large fleet less often, but often enough to hold a service with a short TTL', async () => {
  const rig = await fleet([])
  const register = (name, count, ttl) => {
    const set = (path, value) =>
      rig.apply({ kind: 'set', path, value, dir: false, ttl: { ms: ttl * 1000, expirationMs: Date.now() } })
    for (let id = 0; id < count; id++) {
      const instance = makeInstance({ name, id: `${id}`, host: 'h', port: 80, ttl, since: '2026' })
      set(`/services/${name}/_meta/${id}`, renderRecord(instance))
      set(`/services/${name}/${id}`, 'h:80')
    }
  }
  const restMs = async () => {
    const watch = rig.newWatch()
    await watch.scan()
    using timer = vi.spyOn(globalThis, 'setTimeout')
    watch.start(AbortSignal.abort())
    return timer.mock.lastCall[1]
  }
  register('many', 10_000, 30)
  expect(await restMs()).toBe(500)
  register('quick', 2, 3)
  expect(await restMs()).toBe(375)
})

test('skips a service with more instances than the tracking limit, and reports it as incomplete', async () => {
  const rig = await fleet(FIVE)
  const onTruncated = vi.fn()
  const freshness = { ageMs: 0, wasConfirmed: true }
  rig.watch = new MassExpiryMonitor({
    replica: rig.replica,
    holdMs: 0,
    log: SILENT_LOG,
    freshness,
    leasesMax: 4,
    onTruncated,
  })
  rig.renewing = []
  await rig.pass(20)
  expect([rig.alarm(), onTruncated.mock.calls.length]).toEqual([undefined, 20])
})

test('reads long records over several scans, and counts overdue instances only after the last scan', async () => {
  const rig = await fleet(FIVE, { holdMs: 0 })
  const text = 'x'.repeat(60_000)
  const value = renderRecord(makeInstance({ name: 'big', id: '1', host: 'h', port: 80, ttl: 30, since: '2026', text }))
  for (let n = 0; n < 300; n += 1) rig.set(`/services/big/${n}`, value)
  await rig.pass(25)
  rig.watch = rig.newWatch()
  const overdue = []
  for (let look = 0; look < 3; look += 1) overdue.push(await rig.watch.scan().then(() => rig.watch.totals.overdue))
  expect(overdue).toEqual([0, 0, 300])
})
