/** Tests how the auth command changes users, roles and the auth-enabled flag. */
import { expect, test } from 'vitest'
import type { AuthPut, Command } from '../../../src/store/commands/command.ts'
import { decodeCommand, encodeCommand } from '../../../src/store/commands/command-codec.ts'
import { chunksOf, received, SavedStore } from '../../support/saved-store.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

function change(prevAuthIndex: number, ...puts: readonly AuthPut[]): Command {
  return { kind: 'auth', prevAuthIndex, puts }
}

const user = (name: string, value: string | undefined): AuthPut => ({ key: `users/${name}`, value })

test('a new store has no users or roles, and auth is disabled', () => {
  const { store } = new StoreRig()
  expect([store.auth.enabled, store.auth.index, store.auth.names('users'), store.auth.count('roles')]).toEqual([
    false,
    0,
    [],
    0,
  ])
})

test('each auth put uses one store index, and the first auth change uses four more', () => {
  const rig = new StoreRig()
  expect(rig.apply(change(0, user('a', 'A')))?.ok).toBe(true)
  expect([rig.store.storeIndex, rig.store.auth.index]).toEqual([5, 5])
  rig.apply(change(5, user('b', 'B'), { key: 'roles/r', value: 'R' }))
  expect([rig.store.storeIndex, rig.store.auth.index]).toEqual([7, 7])
  expect([rig.store.auth.get('users', 'b'), rig.store.auth.get('roles', 'r')]).toEqual(['B', 'R'])
})

test('a first auth change without puts only initializes the auth data', () => {
  const rig = new StoreRig()
  rig.apply(change(0))
  expect([rig.store.storeIndex, rig.store.auth.index, rig.store.auth.enabled]).toEqual([4, 4, false])
  rig.apply(change(4))
  expect([rig.store.storeIndex, rig.store.auth.index]).toEqual([4, 4])
})

test('an auth change based on a stale auth index fails with error 101 and changes nothing', () => {
  const rig = new StoreRig()
  rig.apply(change(0, user('a', 'A')))
  const outcome = rig.apply(change(0, user('a', 'lost')))
  expect(outcome).toEqual({ ok: false, code: 101, cause: 'auth', storeIndex: 5 })
  expect(rig.store.auth.get('users', 'a')).toBe('A')
  expect(rig.store.storeIndex).toBe(5)
})

test('a key write in between does not make an auth change stale', () => {
  const rig = new StoreRig()
  rig.apply(change(0, user('a', 'A')))
  rig.do(command.set('/k', 'v'))
  expect(rig.apply(change(5, user('a', undefined)))?.ok).toBe(true)
  expect([rig.store.auth.get('users', 'a'), rig.store.auth.names('users')]).toEqual([undefined, []])
  expect(rig.store.auth.index).toBe(7)
})

test('deleting a user that does not exist still uses a store index', () => {
  const rig = new StoreRig()
  rig.apply(change(0, user('nobody', undefined)))
  expect(rig.store.auth.index).toBe(5)
})

test('an auth change creates no event, changes no counter and wakes no watcher', () => {
  const rig = new StoreRig()
  let woken = 0
  rig.store.watchers.watch({
    path: '/',
    recursive: true,
    stream: true,
    since: 0,
    deliver: () => {
      woken += 1
      return true
    },
    onClosed: () => {},
    whenReady: () => {},
  })
  rig.apply(change(0, user('a', 'A'), { key: 'enabled', value: 'true' }))
  const { watchers: _, ...counters } = rig.store.stats
  expect([woken, rig.store.history.length, Object.values(counters).every((count) => count === 0)]).toEqual([0, 0, true])
})

test('the auth-enabled flag can be turned on and off', () => {
  const rig = new StoreRig()
  rig.apply(change(0, { key: 'enabled', value: 'true' }))
  expect(rig.store.auth.enabled).toBe(true)
  rig.apply(change(5, { key: 'enabled', value: 'false' }))
  expect(rig.store.auth.enabled).toBe(false)
})

test('looking up an empty or path-like user name finds no user', () => {
  const rig = new StoreRig()
  rig.apply(change(0, user('a', 'A')))
  for (const name of ['', 'a/', '/a', 'a/b', '../users/a', '.', '..']) {
    expect(rig.store.auth.get('users', name)).toBeUndefined()
  }
})

test('an auth put outside users, roles and the enabled flag throws', () => {
  const rig = new StoreRig()
  expect(() => rig.apply(change(0, { key: 'members/1', value: '' }))).toThrow('records and the flag')
})

test('users, roles and the auth-enabled flag survive a restart and a snapshot', async () => {
  const rig = new StoreRig()
  rig.apply(change(0, user('a', 'A'), user('b', 'B'), { key: 'enabled', value: 'true' }))
  rig.apply(change(7, user('b', undefined)))
  const disk = new SavedStore()
  await disk.save(rig.store)
  const restored = await disk.restore()
  expect([restored.auth.enabled, restored.auth.index, restored.auth.names('users')]).toEqual([true, 8, ['a']])
  expect(restored.digest()).toBe(rig.store.digest())

  const other = new StoreRig()
  other.store.install(await received(chunksOf(rig.store, disk)))
  expect([other.store.auth.enabled, other.store.auth.index, other.store.auth.get('users', 'a')]).toEqual([true, 8, 'A'])
})

test('the encoding of the auth command is stable, because logs store it', () => {
  const sent = change(12, user('a', 'A'), user('b', undefined))
  const bytes = '010a402800000000000000000002010000000775736572732f610000000141000000000775736572732f62'
  expect(Buffer.from(encodeCommand(sent)).toString('hex')).toBe(bytes)
  expect(decodeCommand(Buffer.from(bytes, 'hex'))).toEqual(sent)
})
