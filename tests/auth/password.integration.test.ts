/** Tests password hashing and verification. */
import { scryptSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { checkPassword, DUMMY_HASH, hashPassword } from '../../src/auth/password.ts'
import { putUser } from '../../src/auth/records.ts'
import { useRealHashes } from '../support/hashes.ts'

useRealHashes()

const hash = (password: string) =>
  new Promise<string>((done, failed) => {
    hashPassword(Buffer.from(password), (error, made) => (error === null ? done(made) : failed(error)))
  })
const check = (password: string, kept: string) =>
  new Promise<boolean>((done) => checkPassword(Buffer.from(password), kept, done))

test('only the correct password matches its hash', async () => {
  const kept = await hash('secret')
  expect(kept).toMatch(/^\$scrypt\$ln=15,r=8,p=1\$[A-Za-z0-9+/]{22}\$[A-Za-z0-9+/]{43}$/)
  expect([await check('secret', kept), await check('Secret', kept), await check('', kept)]).toEqual([
    true,
    false,
    false,
  ])
})

test('two hashes of one password differ', async () => {
  expect(await hash('p')).not.toBe(await hash('p'))
})

test('verifies a hash that an earlier release created with other scrypt parameters', async () => {
  const salt = Buffer.from('0123456789abcdef')
  const key = scryptSync('old', salt, 20, { N: 1024, r: 4, p: 2 })
  const kept = `$scrypt$ln=10,r=4,p=2$${salt.toString('base64').replace(/=+$/, '')}$${key.toString('base64').replace(/=+$/, '')}`
  expect([await check('old', kept), await check('new', kept)]).toEqual([true, false])
})

test('verifies a bcrypt hash created by etcd', async () => {
  const kept = '$2a$10$FVmNWr1wQz.XNo8i3AMk5erwtsG.dhLNGvdXqtg9Q9gnOHEoZZowO'
  expect([await check('pw', kept), await check('pW', kept)]).toEqual([true, false])
})

test.each([
  '',
  'plain',
  '$2a$10$abcdefghijklmnopqrstuv',
  '$scrypt$ln=15,r=8,p=1$$',
  '$scrypt$ln=0,r=8,p=1$AAAA$AAAA',
  '$scrypt$ln=40,r=99,p=99$AAAA$AAAA',
])('returns false without throwing for the malformed hash %j', async (kept) => {
  expect(await check('plain', kept)).toBe(false)
})

test('the decoy hash rejects an empty password and has the same cost parameters as a real hash', async () => {
  expect(await check('', DUMMY_HASH)).toBe(false)
  expect(DUMMY_HASH.split('$', 3)).toEqual((await hash('x')).split('$', 3))
})

test('a stored user record does not contain the plaintext password', async () => {
  const { value } = putUser({ user: 'a', hash: await hash('secret'), roles: null })
  expect(value).not.toContain('secret')
})
