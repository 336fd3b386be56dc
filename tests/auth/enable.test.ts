/** Tests enabling and disabling authentication. */
import { expect, test } from 'vitest'
import { decideDisable, decideEnable } from '../../src/auth/enable.ts'
import { AuthRig, rights } from '../support/auth-rig.ts'

test('enabling auth requires a root user, and also creates the guest role', () => {
  const rig = new AuthRig()
  expect(rig.do(decideEnable(rig.records))).toBe('409 auth: No root user available, please create one')
  rig.user('root')
  expect(rig.do(decideEnable(rig.records))).toBe('200')
  expect([rig.records.enabled, rig.records.role('guest')]).toEqual([
    true,
    { role: 'guest', permissions: rights(['/*'], ['/*']) },
  ])
  expect(rig.do(decideEnable(rig.records))).toBe('409 auth: already enabled')
})

test('enabling auth leaves an existing guest role unchanged', () => {
  const rig = new AuthRig()
  rig.user('root')
  rig.role('guest', rights([]))
  rig.do(decideEnable(rig.records))
  expect(rig.records.role('guest')?.permissions).toEqual(rights([]))
})

test('disabling auth succeeds when it is enabled, and returns 409 otherwise', () => {
  const rig = new AuthRig()
  expect(rig.do(decideDisable(rig.records))).toBe('409 auth: already disabled')
  rig.enable()
  expect(rig.do(decideDisable(rig.records))).toBe('200')
  expect(rig.records.enabled).toBe(false)
})
