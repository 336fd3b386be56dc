/** Tests the result of PUT and DELETE on a role, for every row of the decision tables. */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { decideRoleDelete, decideRolePut, type RoleInput } from '../../src/auth/roles.ts'
import { AuthRig, rights, roleInput } from '../support/auth-rig.ts'
import { cases } from '../support/search.ts'

function put(rig: AuthRig, name: string, more: Partial<RoleInput> = {}, role = name): string {
  return rig.do(decideRolePut(rig.records, name, roleInput(role, more)))
}

test('returns 400 when the role name in the body differs from the name in the URL', () => {
  expect(put(new AuthRig(), 'r', {}, 's')).toBe('400 Role JSON name does not match the name in the URL')
})

test('creates a role with its permissions exactly as given, and returns 409 if it exists', () => {
  const rig = new AuthRig()
  expect(put(rig, 'r', { permissions: rights(['/b', '/a', '/b'], null) })).toBe('201')
  expect(rig.records.role('r')).toEqual({ role: 'r', permissions: rights(['/b', '/a', '/b'], null) })
  expect(put(rig, 'r')).toBe('409 auth: Role r already exists.')
})

test('treats a PUT with empty grant and revoke lists as a create, and stores those lists', () => {
  const rig = new AuthRig()
  expect(put(rig, 'r', { grant: rights(null), revoke: rights([], []) })).toBe('201')
  expect(rig.records.role('r')).toEqual({
    role: 'r',
    permissions: rights(null),
    grant: rights(null),
    revoke: rights([], []),
  })
})

test('refuses to create, change or delete the root role', () => {
  const rig = new AuthRig()
  const refused = '403 auth: Cannot modify role root: is root role.'
  expect(put(rig, 'root')).toBe(refused)
  expect(put(rig, 'root', { grant: rights(['/x']) })).toBe(refused)
  expect(put(rig, 'root', { grant: rights(['/x']), permissions: rights(['/y']) })).toMatch(
    /^400 Role JSON contains both/,
  )
  expect(rig.do(decideRoleDelete(rig.records, 'root'))).toBe(refused)
})

test('returns 400 when permissions are combined with grant or revoke', () => {
  const rig = new AuthRig()
  rig.role('r', rights([]))
  for (const more of [{ grant: rights(['/x']) }, { revoke: rights(null, ['/x']) }]) {
    expect(put(rig, 'r', { ...more, permissions: rights(['/y']) })).toBe(
      '400 Role JSON contains both permissions and grant/revoke',
    )
  }
})

test('returns 404 for a grant to a role that does not exist', () => {
  expect(put(new AuthRig(), 'r', { grant: rights(['/x']) })).toBe('404 auth: Role r does not exist.')
})

test.each([
  [{ grant: rights(['/a']) }, '409 auth: Granting duplicate read permission /a'],
  [{ grant: rights(['/n'], ['/b']) }, '409 auth: Granting duplicate write permission /b'],
  [{ grant: rights(['/n', '/n']) }, '409 auth: Granting duplicate read permission /n'],
  [{ revoke: rights(['/none'], ['/none']) }, '400 auth: Role not updated. Use grant/revoke to update the role.'],
  [
    { grant: rights(['/n']), revoke: rights(['/n']) },
    '400 auth: Role not updated. Use grant/revoke to update the role.',
  ],
])('rejects %j for a role that can read /a and write /b', (more, answer) => {
  const rig = new AuthRig()
  rig.role('r', rights(['/a'], ['/b']))
  expect(put(rig, 'r', more)).toBe(answer)
  expect(rig.records.role('r')?.permissions).toEqual(rights(['/a'], ['/b']))
})

test('the first update turns null permission lists into empty ones and drops the stored grant field', () => {
  const rig = new AuthRig()
  put(rig, 'r', { grant: rights(null) })
  expect(put(rig, 'r', { revoke: rights(['/none']) })).toBe('200')
  expect(rig.records.role('r')).toEqual({ role: 'r', permissions: rights([], []) })
})

test('random grants and revokes leave a sorted set of the patterns granted and not revoked', async () => {
  const some = fc.uniqueArray(fc.constantFrom('/a', '/b*', '/c', '*', ''), { maxLength: 3 })
  const step = fc.record({ grant: some, revoke: some, write: fc.boolean() })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
      const rig = new AuthRig()
      rig.role('r', rights([], []))
      const model = { read: new Set<string>(), write: new Set<string>() }
      for (const { grant, revoke, write } of steps) {
        const set = write ? model.write : model.read
        const of = (list: string[]) => (write ? rights(null, list) : rights(list))
        const duplicate = grant.find((pattern) => set.has(pattern))
        const answer = put(rig, 'r', { grant: of(grant), revoke: of(revoke) })
        if (grant.length + revoke.length === 0) expect(answer).toBe('409 auth: Role r already exists.')
        else if (duplicate !== undefined)
          expect(answer).toBe(`409 auth: Granting duplicate ${write ? 'write' : 'read'} permission ${duplicate}`)
        else {
          for (const pattern of grant) set.add(pattern)
          for (const pattern of revoke) set.delete(pattern)
          expect(answer).toMatch(/^(200|400 auth: Role not updated)/)
        }
        expect(rig.records.role('r')?.permissions).toEqual(rights([...model.read].sort(), [...model.write].sort()))
      }
    }),
    { numRuns: cases(200) },
  )
})

test('deletes a role, and returns 404 "doesn\'t exist" for a missing one', () => {
  const rig = new AuthRig()
  rig.role('r', rights([]))
  expect(rig.do(decideRoleDelete(rig.records, 'r'))).toBe('200')
  expect(rig.do(decideRoleDelete(rig.records, 'r'))).toBe("404 auth: Role r doesn't exist.")
  expect(rig.records.roleNames()).toEqual(['root'])
})
