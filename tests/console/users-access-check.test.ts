/** Compares the console's permission check with what a real member lets a user see and change. */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { findGrant } from '../../console/pages/users/access-check.ts'
import { ask, startWithUsers } from './users-rig.ts'

const ROOT = 'root:r'
const KEYS = ['/a/b', '/a/_h', '/a/c/d', '/a/_e/f', '/g']
const DIRECTORIES = ['', '/a', '/a/c', '/a/_e']
const SPELLINGS = [...KEYS, ...DIRECTORIES].flatMap((path) => [path, `${path}/`])
const patterns = fc.uniqueArray(
  fc.constantFrom(
    ...SPELLINGS.flatMap((path) => [path, `${path}*`])
      .slice(0, -1)
      .filter(Boolean),
  ),
  { maxLength: 2 },
)

test('says that a key can be read or written exactly if some request to a member does that', async () => {
  const { url } = await startWithUsers('r', 'a')
  for (const key of KEYS) await ask(url, 'PUT', `/v2/keys${key}`, ROOT, { value: `<${key}>` })
  const seen = { direct: 0, detour: 0, refused: 0 }
  const property = fc.asyncProperty(fc.boolean(), patterns, async (isGuest, granted) => {
    const [role, login] = isGuest ? ['guest', ''] : ['registrar', 'al:a']
    const kv = { read: granted, write: granted }
    await ask(url, 'DELETE', `/v2/auth/roles/${role}`, ROOT)
    await ask(url, 'PUT', `/v2/auth/roles/${role}`, ROOT, { role, permissions: { kv } })
    const reads = SPELLINGS.flatMap((path) => [path, `${path}?recursive=true`])
    const answers = await Promise.all(reads.map((target) => ask(url, 'GET', `/v2/keys${target}`, login)))
    const values = answers.map(({ text }) => JSON.stringify(JSON.parse(text))).join()
    const mayPut = async (path: string, form: object): Promise<boolean> =>
      (await Promise.all([path, `${path}/`].map((each) => ask(url, 'PUT', `/v2/keys${each}`, login, form)))).some(
        ({ status }) => status < 300,
      )
    for (const key of KEYS) {
      const grantFor = (write: boolean, recursive: boolean) =>
        findGrant([{ role, permissions: { kv } }], isGuest, { key, write, recursive })
      const grant = grantFor(false, false)
      expect(grant !== undefined, `read ${key}`).toBe(values.includes(`<${key}>`))
      seen[grant === undefined ? 'refused' : grant.detour === undefined ? 'direct' : 'detour'] += 1
      const mayWrite = await mayPut(key, { value: `<${key}>` })
      expect(grantFor(true, false) !== undefined, `write ${key}`).toBe(mayWrite)
      const above = DIRECTORIES.filter((directory) => key.startsWith(`${directory}/`))
      const mayExpire = await Promise.all(above.map((path) => mayPut(path, { dir: true, prevExist: true, ttl: 9999 })))
      expect(grantFor(true, true) !== undefined, `delete ${key}`).toBe(mayWrite || mayExpire.includes(true))
    }
  })
  const examples: [boolean, string[]][] = [
    [false, ['/a']],
    [true, ['/']],
    [true, ['/a/_e']],
    [false, ['/a/*']],
  ]
  await fc.assert(property, { numRuns: 30, examples })
  expect(Math.min(...Object.values(seen))).toBeGreaterThan(0)
})
