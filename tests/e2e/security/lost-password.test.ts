/** Tests resetting a lost root password with write access to a member's data directory, on one member and on three. */
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { type Child, NODE } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { MUSTER } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { startChild } from '../../support/scratch.ts'

/** `muster user passwd` with a password on standard input. */
function passwd(password: string, ...words: readonly string[]): Child {
  return startChild('sh', ['-c', 'printf "%s\\n" "$0" | "$@"', password, NODE, MUSTER, 'user', 'passwd', ...words])
}

async function turnOn(url: string, password: string): Promise<void> {
  const headers = { 'content-type': 'application/json' }
  const body = JSON.stringify({ user: 'root', password })
  expect((await fetch(`${url}/v2/auth/users/root`, { method: 'PUT', headers, body })).status).toBe(201)
  expect((await fetch(`${url}/v2/auth/enable`, { method: 'PUT' })).status).toBe(200)
}

async function statusFor(url: string, password: string): Promise<number> {
  const authorization = `Basic ${Buffer.from(`root:${password}`).toString('base64')}`
  return (await fetch(`${url}/v2/auth/users`, { headers: { authorization } })).status
}

const LOG = /root has a new password: somebody who may write to the data directory of this member asked for it/g

test("`user passwd --data-dir` resets root's password on a running or a stopped member", async () => {
  const cluster = await startCluster({ members: 1 })
  const [member] = cluster.members
  if (member === undefined) throw new Error('one member was planned')
  await turnOn(member.url, 'forgotten')

  const running = passwd('second', 'root', '--data-dir', member.spec.dataDir)
  expect(await running.exited).toEqual({ code: 0, signal: null })
  expect(running.stdout).toContain('Password updated\n')
  expect(await statusFor(member.url, 'second')).toBe(200)
  expect(await statusFor(member.url, 'forgotten')).toBe(401)

  await member.terminate()
  const stopped = passwd('third', 'root', '--data-dir', member.spec.dataDir)
  expect(await stopped.exited).toEqual({ code: 0, signal: null })
  expect(stopped.stdout).toContain('root gets this password when one starts on that directory within an hour')
  const { mode } = await stat(join(member.spec.dataDir, 'root-password.json'))
  expect(mode & 0o777).toBe(0o600)
  await member.start()
  await eventually('the third password to count', async () => (await statusFor(member.url, 'third')) === 200)
  expect(await statusFor(member.url, 'second')).toBe(401)
  expect(member.output.match(LOG)).toHaveLength(2)

  // Nothing stays open: it is no more than another password, and lives through a restart as that.
  await member.terminate()
  await member.start()
  expect(await statusFor(member.url, 'third')).toBe(200)
  expect(member.output.match(LOG)).toHaveLength(2)
})

test('a root password reset on one of three members applies to all of them', async () => {
  const cluster = await startCluster({ members: 3 })
  const [asked] = await cluster.followers()
  if (asked === undefined) throw new Error('nobody follows')
  await turnOn(asked.url, 'forgotten')
  await asked.terminate()
  const child = passwd('new', 'root', '--data-dir', asked.spec.dataDir)
  expect(await child.exited).toEqual({ code: 0, signal: null })
  await asked.start()
  for (const { url } of cluster.members) {
    await eventually(`the new password to count at ${url}`, async () => (await statusFor(url, 'new')) === 200)
    expect(await statusFor(url, 'forgotten')).toBe(401)
  }
  await cluster.untilEqual()
})

test('`user passwd --data-dir` rejects non-root users, a directory without member data, and an empty password', async () => {
  const { members } = await startCluster({ members: 1 })
  const dataDir = members[0]?.spec.dataDir ?? ''
  for (const [words, sentence] of [
    [['ann', '--data-dir', dataDir], 'Only root gets a password by --data-dir'],
    [['root', '--data-dir', join(dataDir, 'nowhere')], 'holds no data of a member'],
  ] as const) {
    const child = passwd('p', ...words)
    expect(await child.exited).toEqual({ code: 1, signal: null })
    expect(child.stderr).toContain(sentence)
  }
  const child = passwd('', 'root', '--data-dir', dataDir)
  expect(await child.exited).toEqual({ code: 1, signal: null })
  expect(child.stderr).toBe('The password is empty: nothing was changed\n')
})
