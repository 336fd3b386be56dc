/**
 * Three members whose disks fill up together: they refuse what would need more room, and live.
 *
 * Each member has a small disk of its own, in a mount namespace that ends with its process. That needs root.
 */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import { getuid } from 'node:process'
import { expect, onTestFailed, test } from 'vitest'
import { type Child, NODE } from '../../support/child.ts'
import { MUSTERD } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { memberArgs, planMembers } from '../../support/member-process.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const DISK_MIB = 64
const VALUE_BYTES = 100_000
/** More than any of the disks here could hold. */
const WRITES_MAX = 3_000

interface Answer {
  readonly status: number
  readonly body: Readonly<Record<string, unknown>>
}

async function ask(url: string, method: string, path: string, form?: Record<string, string>): Promise<Answer> {
  const response = await fetch(`${url}/v2/keys/${path}`, {
    method,
    ...(form && { body: new URLSearchParams(form) }),
    signal: AbortSignal.timeout(20_000),
  })
  return { status: response.status, body: (await response.json()) as Answer['body'] }
}

const value = (): string => randomBytes(VALUE_BYTES / 2).toString('hex')

/** Writes new keys until one is refused. Returns how many there are then. */
async function fill(url: string, from: number): Promise<number> {
  for (let at = from; at < from + WRITES_MAX; at += 1) {
    const { status, body } = await ask(url, 'PUT', `fill/${at}`, { value: value() })
    if (status === 201) continue
    expect(body).toMatchObject({ errorCode: 300, cause: expect.stringContaining('no space') })
    return at
  }
  throw new Error('the disks never filled up')
}

async function members(): Promise<readonly { readonly url: string; readonly child: Child; readonly folder: string }[]> {
  const folder = await scratchDir()
  const specs = await planMembers(['a', 'b', 'c'], folder)
  return Promise.all(
    specs.map(async (spec) => {
      await mkdir(spec.dataDir)
      const onDisk = 'mount -t tmpfs -o size="$0"m tmpfs "$1" && shift && exec "$@"'
      const command = [NODE, MUSTERD, ...memberArgs(spec)]
      const child = startChild('unshare', ['--mount', 'sh', '-c', onDisk, `${DISK_MIB}`, spec.dataDir, ...command])
      await child.untilOutput(/^musterd is ready: .*$/m)
      return { url: `http://127.0.0.1:${spec.clientPort}`, child, folder: spec.dataDir }
    }),
  )
}

test.skipIf(getuid?.() !== 0)(
  'disks that fill up together leave a cluster that reads, deletes and recovers',
  async () => {
    const all = await members()
    onTestFailed(() => {
      for (const { child } of all) console.log(child.stdout.slice(-3000), child.stderr.slice(-3000))
    })
    const [a, b] = all.map(({ url }) => url) as [string, string]
    await ask(a, 'PUT', 'service', { value: 'here', ttl: '60' })
    const count = await fill(a, 0)
    expect(all.every(({ child }) => child.exit === undefined)).toBe(true)
    // What services need goes on, at each member.
    expect((await ask(b, 'GET', 'fill/0')).status).toBe(200)
    expect((await ask(a, 'PUT', 'service', { refresh: 'true', ttl: '60', prevExist: 'true' })).status).toBe(200)
    expect((await ask(a, 'PUT', 'service', { value: 'here', ttl: '60' })).status).toBe(200)
    const health = await fetch(`${a}/health`)
    expect([health.status, await health.json()]).toEqual([
      200,
      { health: 'true', reason: expect.stringMatching(/^WARNING/) },
    ])
    for (let at = 0; at < count; at += 2) expect((await ask(b, 'DELETE', `fill/${at}`)).status).toBe(200)
    await eventually('writes go on by themselves', async () => {
      return (await ask(a, 'PUT', 'after', { value: value() })).status < 300
    })
    const again = await fill(a, count)
    console.log({ again: again - count })
    expect(all.every(({ child }) => child.exit === undefined)).toBe(true)
    for (const { child, folder } of all) {
      execFileSync('nsenter', ['-t', `${child.pid}`, '-m', 'mount', '-o', `remount,size=${DISK_MIB * 4}m`, folder])
    }
    await eventually('a larger disk is enough', async () => {
      return (await ask(a, 'PUT', 'larger', { value: value() })).status < 300
    })
  },
)
