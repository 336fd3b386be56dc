/**
 * Tests a root password reset that is requested through a file in the data directory. The request is applied once, and only while it is
 * recent.
 */

import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { formatResetRequest, RESET_REQUEST_FILE, RESET_REQUEST_MS_MAX } from '../../../src/auth/lost-password.ts'
import { checkPassword } from '../../../src/auth/password.ts'
import { RootPasswordReset } from '../../../src/server/recovery/lost-password.ts'
import { AuthRig } from '../../support/auth-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { scratchDir, testSignal } from '../../support/scratch.ts'

const NOW_MS = 1_800_000_000_000

let rig: AuthRig
let directory: string
let said: string[]
/** What a majority says to reads and writes. */
let isReachable: boolean
beforeEach(async () => {
  rig = new AuthRig()
  directory = await scratchDir()
  said = []
  isReachable = true
})

function begin(): void {
  const note = (_fields: object, sentence: string): void => void said.push(sentence)
  new RootPasswordReset({
    directory,
    member: {
      store: rig.rig.store,
      quorumRead: (done) => done(isReachable ? undefined : {}),
      write: ({ puts }, done) => {
        rig.put(...puts)
        done({ ok: true })
      },
    },
    clock: { wallMs: () => NOW_MS },
    log: { debug: note, info: note, warn: note, error: note },
    stopping: testSignal(),
  })
}

const ask = async (text: string) => writeFile(join(directory, RESET_REQUEST_FILE), text)
const taken = () => eventually('the file to be removed', () => !existsSync(join(directory, RESET_REQUEST_FILE)))
const fits = (password: string) =>
  new Promise((done) => checkPassword(Buffer.from(password), rig.records.user('root')?.hash ?? '', done))

test("sets the new root password, keeps root's roles, and logs it once", async () => {
  rig.user('root', ['root', 'ops'])
  rig.enable()
  await ask(await formatResetRequest('new', NOW_MS - 1000))
  begin()
  await taken()
  expect(await fits('new')).toBe(true)
  expect(rig.records.user('root')?.roles).toEqual(['root', 'ops'])
  expect(said).toEqual([
    expect.stringMatching(/^root has a new password: somebody who may write to the data directory/),
  ])
})

test('creates the root user if it does not exist', async () => {
  rig.enable()
  await ask(await formatResetRequest('new', NOW_MS))
  begin()
  await taken()
  expect(rig.records.user('root')?.roles).toEqual(['root'])
})

test('waits for a majority before it resets the password, and logs the wait once', async () => {
  isReachable = false
  rig.user('root')
  begin()
  await ask(await formatResetRequest('new', NOW_MS))
  await eventually('a word on it', () => said.length > 0)
  expect(said).toEqual([expect.stringContaining('once a majority of the members can be reached')])
  expect(await fits('new')).toBe(false)
  isReachable = true
  await taken()
  expect(await fits('new')).toBe(true)
})

test.each([
  ['that was not processed within an hour', () => formatResetRequest('old', NOW_MS - RESET_REQUEST_MS_MAX - 1)],
  ['with a future timestamp', () => formatResetRequest('old', NOW_MS + RESET_REQUEST_MS_MAX + 1)],
  ['that is damaged', async () => '{"hash":'],
  ['without a valid hash', async () => JSON.stringify({ hash: 'plain', askedMs: NOW_MS })],
])('a reset request %s is removed without changing the password', async (_, text) => {
  rig.user('root')
  await ask(await text())
  begin()
  await taken()
  expect(rig.records.user('root')?.hash).toBe('hash of root')
  expect(said).toEqual([expect.stringContaining('too old or damaged')])
})
