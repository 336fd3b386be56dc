/**
 * Kills a real etcd while clients write. The restarted etcd and muster both start from its data and must serve the same content.
 *
 * TAKEOVER_KEYS sets the number of keys.
 */

import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startServer } from '../../src/entry/server.ts'
import { startEtcd } from '../support/etcd.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir } from '../support/scratch.ts'
import { cases } from '../support/search.ts'

const KEYS = Number(process.env['TAKEOVER_KEYS'] ?? cases(20_000))
const WRITERS = 32
const ROOT = `Basic ${Buffer.from('root:secret').toString('base64')}`

async function write(url: string, path: string, form: Record<string, string>, method = 'PUT'): Promise<void> {
  const answer = await fetch(`${url}/v2/keys${path}`, { method, body: new URLSearchParams(form) })
  await answer.arrayBuffer()
}

/** Every kind of change, again and again, until the server is gone. */
async function keepWriting(url: string, writer: number, from: number, to: number): Promise<void> {
  for (let at = from; at < to; at += WRITERS) {
    const path = `/d${at % 97}/k${at}`
    await write(url, path, { value: `value ${at}`, ...(at % 5 === 0 ? { ttl: '86400' } : {}) })
    if (at % 7 === 0) await write(url, `${path}?prevExist=true`, { value: 'é', ttl: '90000' })
    if (at % 11 === 0) await write(url, `${path}?recursive=true`, {}, 'DELETE')
    if (at % 13 === 0) await write(url, `/queue${writer}`, { value: `${at}` }, 'POST')
    if (at % 17 === 0) await write(url, `/_hidden/k${at}`, { value: 'h' })
    if (at % 19 === 0) await write(url, `${path}?prevValue=value%20${at}`, { value: 'swapped' })
    if (at % 23 === 0) await write(url, `/short/k${at}`, { value: 's', ttl: '1' })
  }
}

/** A time as muster has it: whole milliseconds, rounded up. */
function inMilliseconds(_: string, second: string, fraction = ''): string {
  const ms = Math.ceil(Number(`0.${fraction}0`) * 1000)
  return `"expiration":${Date.parse(`${second}Z`) + ms}`
}

/** What a server shows, without the seconds that are left. */
async function shown(url: string): Promise<readonly string[]> {
  const texts: string[] = []
  for (const path of ['/keys/?recursive=true&sorted=true', '/keys/_hidden?recursive=true&sorted=true', '/auth/users']) {
    const answer = await fetch(`${url}/v2${path}`, { headers: { Authorization: ROOT } })
    const text = (await answer.text()).replace(/,"ttl":\d+/g, '')
    texts.push(text.replace(/"expiration":"([^".Z]+)(?:\.(\d+))?Z"/g, inMilliseconds))
  }
  return texts
}

test(`muster serves the same ${KEYS} keys as a restarted etcd after taking over a killed etcd's data`, async () => {
  const folder = await scratchDir()
  const dataDir = join(folder, 'etcd')
  const args = ['--snapshot-count', '3000']
  const first = await startEtcd({ dataDir, args })
  const url = `http://127.0.0.1:${first.port}`
  const writers = Array.from({ length: WRITERS }, (_, writer) => keepWriting(url, writer, writer, KEYS))
  await Promise.all(writers)
  const user = { method: 'PUT', body: '{"user":"root","password":"secret"}' }
  expect((await fetch(`${url}/v2/auth/users/root`, user)).status).toBe(201)
  // These are cut off in the middle.
  const late = Array.from({ length: WRITERS }, (_, writer) => keepWriting(url, writer, KEYS + writer, KEYS * 100))
  const cutOff = Promise.allSettled(late)
  await keepWriting(url, 0, KEYS * 200, KEYS * 200 + 200 * WRITERS)
  await first.kill()
  await cutOff

  const copy = join(folder, 'muster')
  await cp(join(dataDir, 'member'), join(copy, 'member'), { recursive: true })
  const again = await startEtcd({ dataDir, args })
  onTestFinished(() => again.end())
  await using server = await startServer({ dataDir: copy })
  // etcd counted the time for which nobody ran; muster lets what was due soon live on for as long as it had.
  for (const one of [server.url, `http://127.0.0.1:${again.port}`]) {
    await eventually(`what has little time left to go at ${one}`, async () => {
      const answer = await fetch(`${one}/v2/keys/short`, { headers: { Authorization: ROOT } })
      return !(await answer.text()).includes('"nodes"')
    })
  }
  const [etcd, muster] = [await shown(`http://127.0.0.1:${again.port}`), await shown(server.url)]
  expect(etcd[0]?.length).toBeGreaterThan(KEYS * 50)
  // Compared by pieces: a difference is short then.
  for (const [at, text] of etcd.entries()) {
    expect(muster[at]?.split('},{')).toEqual(text.split('},{'))
  }
})
