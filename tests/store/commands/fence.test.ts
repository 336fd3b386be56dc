/** The store applies a write only if the records that authorized it are unchanged. */
import { expect, test } from 'vitest'
import { decodeCommand, encodeCommand } from '../../../src/store/commands/command-codec.ts'
import { FeatureLevel } from '../../../src/store/commands/feature-level.ts'
import { AuthRig } from '../../support/auth-rig.ts'
import { command, ttl } from '../../support/store-rig.ts'

function start(level: number = FeatureLevel.fences) {
  const auth = new AuthRig()
  const { store } = auth.rig
  auth.rig.do({ kind: 'raiseLevel', to: level })
  auth.user('ann')
  auth.enable()
  const fence = { authIndex: store.auth.index, keysJson: '["users/ann"]' }
  /** @param proposerLevel The level that its proposer has applied. */
  const apply = (asked, proposerLevel = level) =>
    store.apply(
      { index: store.appliedIndex + 1, term: 1, stampMs: 0 },
      decodeCommand(encodeCommand(asked, proposerLevel)),
    )
  return { auth, store, fence, apply }
}

test.for([
  ['no change', true, () => {}],
  ['another user is changed', true, (auth) => auth.user('bo')],
  ['the writing user is changed', false, (auth) => auth.user('ann', [])],
  ['the writing user is removed', false, (auth) => auth.put({ key: 'users/ann', value: undefined })],
  ['auth is enabled', false, (auth) => auth.enable()],
  ['auth is disabled', true, (auth) => auth.put({ key: 'enabled', value: 'false' })],
])('after a change to the auth data (%s), a previously authorized write is applied: %s', ([, passes, change]) => {
  const { auth, store, fence, apply } = start()
  change(auth)
  const { storeIndex } = store
  expect(apply({ ...command.set('/k'), fence })).toMatchObject(passes ? { ok: true } : { ok: false, code: 110 })
  expect(store.storeIndex).toBe(storeIndex + Number(passes))
})

test('a write encoded below the fences feature level is rejected once that level is active', () => {
  const { fence, apply } = start()
  expect(apply({ ...command.set('/k'), fence }, FeatureLevel.access)).toMatchObject({ ok: false, code: 110 })
})

test('below the fences feature level, a write has the same encoding and outcome as in 1.3.0', () => {
  const { auth, fence, apply } = start(FeatureLevel.access)
  auth.user('ann', [])
  expect(encodeCommand({ ...command.set('/k'), fence }, FeatureLevel.access)).toEqual(encodeCommand(command.set('/k')))
  expect(apply({ ...command.set('/k'), fence }).ok).toBe(true)
})

test("a member's internal write, which has no fence, is applied", () => {
  expect(start().apply(command.set('/k')).ok).toBe(true)
})

test('a renewal rejected by its auth fence does not affect the other renewals in its entry', () => {
  const { auth, store, fence, apply } = start()
  for (const key of ['/a', '/b']) apply(command.set(key, '', { ttl: ttl(1) }))
  auth.user('ann', [])
  const renewals = [
    { paths: ['/a'], ttl: ttl(9), fence },
    { paths: ['/b'], ttl: ttl(9), fence: { ...fence, keysJson: '[]' } },
  ]
  expect(apply({ kind: 'renew', renewals })).toMatchObject({
    rejectedRenewals: new Set([0]),
    renewedNodes: [undefined, { key: '/b' }],
  })
  expect(['/a', '/b'].map((key) => store.tree.find(key).deadlineMs)).toEqual([1, 9])
})
