/** The Users page and the member each implement the permission rules. This property test checks that the two implementations agree. */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type ApiRole, findGuestGrant, findUserGrant } from '../../console/pages/users/access-check.ts'
import { guestMayAccess, userMayAccess } from '../../src/auth/access.ts'
import { AuthRecords, GUEST, ROOT } from '../../src/auth/records.ts'

const path = fc.stringMatching(/^(\/[ab]{1,2}){0,3}\/?$/)
const pattern = fc.oneof(
  path,
  path.map((text) => `${text}*`),
  fc.constantFrom('*', '/*', '/a*b', ''),
)
const patterns = fc.option(fc.array(pattern, { maxLength: 4 }))
const role = fc.record({ role: fc.constantFrom('one', 'two', ROOT, GUEST), read: patterns, write: patterns })
const roles = fc.uniqueArray(role, { selector: (each) => each.role })
const question = fc.record({ key: path, write: fc.boolean(), recursive: fc.boolean() })

test('the console finds a matching grant exactly when the member allows the request', async () => {
  const seen = { allowed: 0, refused: 0 }
  await fc.assert(
    fc.property(roles, question, (made, asked) => {
      const book: readonly ApiRole[] = made.map(({ role: name, read, write }) => ({
        role: name,
        permissions: { kv: { read, write } },
      }))
      const texts = new Map(book.map((each) => [each.role, JSON.stringify(each)]))
      const records = new AuthRecords(() => ({
        enabled: true,
        index: 1,
        get: (_, name) => texts.get(name),
        names: () => [...texts.keys()],
        count: () => texts.size,
      }))
      const user = { user: 'al', hash: '', roles: book.map((each) => each.role) }
      const reason = findUserGrant(book, asked)
      expect(reason !== undefined).toBe(userMayAccess(records, user, asked))
      const guest = book.find((each) => each.role === GUEST)
      expect(findGuestGrant(guest, asked) !== undefined).toBe(guestMayAccess(records, asked))
      seen[reason === undefined ? 'refused' : 'allowed'] += 1
    }),
    { numRuns: 5000 },
  )
  expect(Math.min(seen.allowed, seen.refused)).toBeGreaterThan(500)
})
