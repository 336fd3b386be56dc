/**
 * A single-member cluster for fault-injection sweeps. Each run starts from a copy of the same data, and ends with a restart without the
 * fault.
 */
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { startServer } from '../../../../src/entry/server.ts'
import type { Child } from '../../../support/child.ts'
import { MUSTERD } from '../../../support/commands.ts'
import { MemberProcess, memberArgs, planMembers } from '../../../support/member-process.ts'
import { scratchDir } from '../../../support/scratch.ts'
import type { Fault } from './sweep.ts'

/** Checkpoints come often, the log keeps little, and its files are small. */
export const SMALL = ['--snapshot-count=16', '--quota-backend-bytes=1']

export type Keys = Record<string, string>

/** Writes at once. Returns those that were acknowledged. */
export async function putAll(url: string, name: string, count: number, value = name): Promise<Keys> {
  const keys: Keys = {}
  const put = async (key: string): Promise<void> => {
    const answer = await fetch(`${url}/v2/keys${key}`, { method: 'PUT', body: new URLSearchParams({ value }) })
    if (answer.ok) keys[key] = value
    await answer.arrayBuffer()
  }
  await Promise.allSettled(Array.from({ length: count }, (_, at) => put(`/${name}/${at}`)))
  return keys
}

export async function keysAt(url: string, login = ''): Promise<Keys> {
  const answer = await fetch(`${url}/v2/keys/?recursive=true&quorum=true`, {
    headers: login ? { authorization: `Basic ${btoa(login)}` } : {},
  })
  const lasting = (node) => (node.ttl ? [] : node.dir ? (node.nodes ?? []).flatMap(lasting) : [[node.key, node.value]])
  return Object.fromEntries(lasting((await answer.json()).node))
}

export async function keysIn(dataDir: string, { login = '', forceNewCluster = false } = {}): Promise<Keys> {
  await using server = await startServer({ dataDir, name: 'm1', forceNewCluster })
  return await keysAt(server.url, login)
}

/** False: it has ended. One that hangs fails the test. */
export async function serves(child: Child, { isNone }: Fault): Promise<boolean> {
  try {
    await child.untilOutput(/^musterd is ready/m)
    return true
  } catch (error) {
    if (isNone || child.exit === undefined) throw error
    return false
  }
}

export async function planLone(args: readonly string[] = SMALL) {
  const folder = await scratchDir()
  const [spec] = await planMembers(['m1'], folder, args)
  const { dataDir } = spec
  const member = new MemberProcess(spec)
  const start = async (fault: Fault, original?: string): Promise<Child> => {
    await rm(dataDir, { recursive: true, force: true })
    if (original !== undefined) await cp(original, dataDir, { recursive: true })
    return fault.start(dataDir, [MUSTERD, ...memberArgs(spec)])
  }
  /** Data with keys that only tables have, keys that only a journal has, and keys that only the log has. The next table is merged. */
  const prepare = async (): Promise<{ original: string; keys: Keys }> => {
    const keys: Keys = {}
    for (const life of [1, 2, 3, 4]) {
      await member.start()
      Object.assign(keys, await putAll(member.url, `life${life}`, 100))
      await member.terminate()
    }
    await member.start()
    Object.assign(keys, await putAll(member.url, 'last', 5))
    await member.kill()
    expect(Object.keys(keys)).toHaveLength(405)
    await cp(dataDir, join(folder, 'original'), { recursive: true })
    return { original: join(folder, 'original'), keys }
  }
  return { folder, dataDir, url: member.url, start, prepare }
}
