/** How each real client is made to send one request. Each has its defaults, and runs in a process of its own. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { ROOT } from '../contenders.ts'
import type { Kind, Login } from './requests.ts'

export const SERVICE = '/services/web'
export const KEY = `${SERVICE}/one`
export const VALUE = '10.0.0.1:8080'
const TTL = 600
const FORM = `value=${encodeURIComponent(VALUE)}&ttl=${TTL}`
const KINDS: readonly Kind[] = ['get', 'put', 'list', 'poll']
/** Debian's python3-etcd belongs to this one. */
const PYTHON = '/usr/bin/python3'

export interface Order {
  readonly kind: Kind
  readonly url: string
  readonly login: Login | undefined
  /** Of an event that has happened, so that a poll ends at once. */
  readonly index: number
}

export interface Program {
  readonly client: string
  readonly version: string
  readonly kinds: readonly Kind[]
  command(order: Order): readonly string[]
}

/** The clients that end by themselves. @param folder For Java's classes. */
export function programs(folder: string): readonly Program[] {
  execFileSync('javac', ['-d', folder, join(import.meta.dirname, 'Send.java')])
  const java = (name: string): Program => ({
    client: `java-${name}`,
    version: versionOf('java', '--version'),
    kinds: KINDS,
    command: (order) => ['java', '-cp', folder, 'Send', name, urlOf(order), formOf(order), order.login?.token ?? ''],
  })
  const own = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).version
  const ofPython = versionOf(PYTHON, '-c', 'import importlib.metadata as m; print(m.version("python-etcd"))')
  return [
    { client: 'curl', version: versionOf('curl', '--version'), kinds: [...KINDS, 'health'], command: curl },
    { client: 'fetch', version: process.versions.node, kinds: KINDS, command: nodeFetch },
    { client: 'library', version: own, kinds: [...KINDS, 'stream'], command: library },
    { client: 'python-etcd', version: ofPython, kinds: KINDS, command: python },
    { client: 'etcdctl', version: versionOf('env', 'ETCDCTL_API=2', 'etcdctl', '-v'), kinds: KINDS, command: etcdctl },
    java('HttpClient'),
    java('HttpURLConnection'),
  ]
}

export function versionOf(file: string, ...args: readonly string[]): string {
  return /\d+(\.\d+)+/.exec(execFileSync(file, args, { encoding: 'utf8' }))?.[0] ?? 'unknown'
}

function urlOf({ kind, url, index }: Order): string {
  if (kind === 'health') return `${url}/v1/health/service/web?passing`
  if (kind === 'poll') return `${url}/v2/keys${SERVICE}?wait=true&recursive=true&waitIndex=${index}`
  return `${url}/v2/keys${kind === 'list' ? SERVICE : KEY}`
}

function formOf({ kind }: Order): string {
  return kind === 'put' ? FORM : ''
}

function curl(order: Order): readonly string[] {
  const login = order.login === undefined ? [] : ['-H', `Authorization: Bearer ${order.login.token}`]
  return ['curl', '-q', '-fsS', ...login, ...(order.kind === 'put' ? ['-XPUT', '-d', FORM] : []), urlOf(order)]
}

function nodeFetch(order: Order): readonly string[] {
  const headers = JSON.stringify({ Authorization: order.login && `Bearer ${order.login.token}` })
  const write = order.kind === 'put' ? `method: 'PUT', body: new URLSearchParams('${FORM}')` : ''
  const script = `process.exit((await fetch('${urlOf(order)}', { headers: ${headers}, ${write} })).ok ? 0 : 1)`
  return [process.execPath, '-e', script]
}

function library({ kind, url, login, index }: Order): readonly string[] {
  const options = { endpoints: [url], auth: login && { token: login.token }, streams: kind !== 'poll' }
  const calls: Partial<Record<Kind, string>> = {
    get: `await client.get('${KEY}')`,
    put: `await client.set('${KEY}', '${VALUE}', { ttl: ${TTL} })`,
    list: `await client.get('${SERVICE}')`,
  }
  const script = `import { MusterClient } from ${JSON.stringify(join(ROOT, 'src/entry/client.ts'))}
    await using client = new MusterClient(${JSON.stringify(options)})
    ${calls[kind] ?? `for await (const _ of client.watch('${SERVICE}', { recursive: true, from: ${index} })) break`}`
  return [process.execPath, '-e', script]
}

function python({ kind, url, login, index }: Order): readonly string[] {
  const calls: Partial<Record<Kind, string>> = {
    get: `read('${KEY}')`,
    put: `write('${KEY}', '${VALUE}', ttl=${TTL})`,
    list: `read('${SERVICE}')`,
    poll: `watch('${SERVICE}', index=${index}, recursive=True)`,
  }
  const { hostname, port } = new URL(url)
  const user = login === undefined ? '' : `, username='${login.user}', password='${login.token}'`
  return [PYTHON, '-W', 'ignore', '-c', `import etcd; etcd.Client('${hostname}', ${port}${user}).${calls[kind]}`]
}

function etcdctl({ kind, url, login, index }: Order): readonly string[] {
  const words: Partial<Record<Kind, readonly string[]>> = {
    get: ['get', KEY],
    put: ['set', `--ttl=${TTL}`, KEY, VALUE],
    list: ['ls', SERVICE],
    poll: ['watch', '--recursive', `--after-index=${index - 1}`, SERVICE],
  }
  const user = login === undefined ? [] : [`--username=${login.user}:${login.token}`]
  return ['env', 'ETCDCTL_API=2', 'etcdctl', `--endpoints=${url}`, ...user, ...(words[kind] ?? [])]
}
