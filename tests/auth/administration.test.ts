/**
 * Tests how changes to users and roles are made: on up-to-date state, with a password hashed once, and with a retry after a concurrent
 * change.
 */
import { expect, test } from 'vitest'
import {
  AuthAdministration,
  type AuthChangeResult,
  CHANGES_WAITING_MAX,
  TRIES_MAX,
} from '../../src/auth/administration.ts'
import { decideUserDelete, decideUserPut } from '../../src/auth/users.ts'
import type { AuthCommand } from '../../src/store/commands/command.ts'
import { AuthRig, userInput } from '../support/auth-rig.ts'

/** A member of one whose writes wait until `settle`. */
function makeRig() {
  const auth = new AuthRig()
  const waiting: (() => void)[] = []
  const ends: string[] = []
  const sent: AuthCommand[] = []
  const member = {
    refusal: undefined as object | undefined,
    condition: undefined as string | undefined,
    quorumRead: (done: (refusal: object | undefined) => void) => done(member.refusal),
    write: (command: AuthCommand, done: (answer: { ok: boolean; condition?: string }) => void) => {
      sent.push(command)
      waiting.push(() => {
        if (member.condition !== undefined) done({ ok: false, condition: member.condition })
        else done({ ok: auth.rig.apply(command)?.ok === true })
      })
    },
  }
  const administration = new AuthAdministration(auth.records, member)
  const end = (ended: AuthChangeResult) => {
    ends.push(
      typeof ended === 'string'
        ? ended
        : ended.kind === 'change'
          ? `${ended.status}`
          : `${ended.status} ${ended.message}`,
    )
  }
  return {
    auth,
    member,
    sent,
    ends,
    grant: (...grant: string[]) => {
      const decide = () => decideUserPut(auth.records, 'a', userInput('a', { grant }), '')
      administration.change({ decide, hash: undefined }, end)
    },
    password: (hash: (done: (made: string | undefined) => void) => void) => {
      const decide = (made: string) => decideUserPut(auth.records, 'a', userInput('a', { password: 'p' }), made)
      administration.change({ decide, hash }, end)
    },
    remove: () => {
      administration.change({ decide: () => decideUserDelete(auth.records, 'a'), hash: undefined }, end)
    },
    settle: () => {
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) next()
    },
  }
}

test('returns 413 when users and roles would exceed their total size limit, but still allows a delete', () => {
  const { auth, ends, grant, remove, settle } = makeRig()
  const roles = ['r'.repeat(250_000)]
  for (let n = 0; n < 33; n += 1) auth.user(`u${n}`, roles)
  auth.user('a', [])
  grant('b'.repeat(100_000))
  grant('c'.repeat(100_000))
  settle()
  auth.user('beyond', roles)
  remove()
  settle()
  expect(ends).toEqual(['200', expect.stringMatching(/^413 .*8388608 characters together/), '200'])
})

test('applies all of several concurrent changes', () => {
  const { auth, ends, grant, settle } = makeRig()
  auth.user('a', [])
  for (const role of ['r', 's', 't', 'u']) grant(role)
  settle()
  expect(auth.records.user('a')?.roles).toEqual(['r', 's', 't', 'u'])
  expect(ends).toEqual(['200', '200', '200', '200'])
})

test('returns 409 for the second of two identical concurrent grants', () => {
  const { auth, ends, grant, settle } = makeRig()
  auth.user('a', [])
  grant('r')
  grant('r')
  settle()
  expect(ends).toEqual(['200', '409 auth: Granting duplicate role r for user a'])
})

test('writes each queued change once, and rejects a change when the queue is full', () => {
  const { auth, ends, sent, grant, settle } = makeRig()
  auth.user('a', [])
  for (let role = 0; role < CHANGES_WAITING_MAX + 2; role += 1) grant(`r${role}`)
  expect(ends).toEqual([expect.stringMatching(/^500 too many requests wait/)])
  settle()
  expect([auth.records.user('a')?.roles?.length, sent.length]).toEqual([
    CHANGES_WAITING_MAX + 1,
    CHANGES_WAITING_MAX + 1,
  ])
})

test('recomputes a change after a concurrent change by another member, then runs the queued ones', () => {
  const { auth, ends, grant, settle } = makeRig()
  auth.user('a', [])
  grant('r')
  grant('s')
  auth.user('b', [])
  settle()
  expect([ends, auth.records.user('a')?.roles]).toEqual([
    ['200', '200'],
    ['r', 's'],
  ])
})

test('fails all queued changes when a write to the cluster times out', () => {
  const { auth, ends, sent, grant, member, settle } = makeRig()
  auth.user('a', [])
  for (const role of ['r', 's', 't']) grant(role)
  member.condition = 'timeout'
  settle()
  expect([ends, sent.length]).toEqual([['failed', 'failed', 'failed'], 1])
})

test('fails a change that still conflicts after the maximum number of attempts', () => {
  const { auth, ends, sent, grant, member } = makeRig()
  auth.user('a', [])
  member.write = (command, done) => {
    sent.push(command)
    done({ ok: false })
  }
  grant('r')
  expect([ends, sent.length]).toEqual([['failed'], TRIES_MAX])
})

test('fails a change without writing if the member cannot catch up with the cluster', () => {
  const { ends, sent, member, remove } = makeRig()
  member.refusal = {}
  remove()
  expect([ends, sent]).toEqual([['failed'], []])
})

test('does not retry a write that timed out', () => {
  const { auth, ends, sent, grant, member, settle } = makeRig()
  auth.user('a', [])
  member.condition = 'MUSTER_TIMEOUT'
  grant('r')
  settle()
  expect([ends, sent.length]).toEqual([['failed'], 1])
})

test('hashes a password only once, even if the change is recomputed', () => {
  const { auth, ends, password, grant, settle } = makeRig()
  let hashed = 0
  const hash = (done: (made: string | undefined) => void) => {
    hashed += 1
    grant(`r${hashed}`)
    done('made')
  }
  auth.user('a', [])
  password(hash)
  settle()
  expect([hashed, auth.records.user('a')]).toEqual([1, { user: 'a', hash: 'made', roles: ['r1'] }])
  expect(ends).toEqual(['200', '200'])
})

test('returns busy and writes nothing when the password cannot be hashed', () => {
  const { ends, sent, password } = makeRig()
  password((done) => done(undefined))
  expect([ends, sent]).toEqual([['busy'], []])
})

test('deleting a missing user returns 404, and advances the store index only on the first request', () => {
  const { auth, ends, remove, settle } = makeRig()
  remove()
  settle()
  expect([auth.rig.store.storeIndex, ends]).toEqual([4, ['404 auth: User a does not exist']])
  remove()
  settle()
  expect([auth.rig.store.storeIndex, ends.length]).toEqual([4, 2])
})
