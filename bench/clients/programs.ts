/** Command lines that make each real client send one request. Each client runs in its own process with its default settings. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { CHECKOUT_ROOT } from '../contenders.ts'
import type { BenchLogin, RequestKind } from './requests.ts'

export const SERVICE = '/services/web'
export const KEY = `${SERVICE}/one`
export const VALUE = '10.0.0.1:8080'
const TTL = 600
const FORM = `value=${encodeURIComponent(VALUE)}&ttl=${TTL}`
const KINDS: readonly RequestKind[] = ['get', 'put', 'list', 'poll']
/** The interpreter for which Debian installs python3-etcd. */
const PYTHON = '/usr/bin/python3'

export interface RequestParams {
  readonly kind: RequestKind
  readonly url: string
  readonly login: BenchLogin | undefined
  /** The index of a past event, so that a long poll returns immediately. */
  readonly index: number
}

export interface ClientProgram {
  readonly client: string
  readonly version: string
  readonly kinds: readonly RequestKind[]
  command(params: RequestParams): readonly string[]
}

/** The clients that exit after their request. @param folder Receives the compiled Java classes. */
export function clientPrograms(folder: string): readonly ClientProgram[] {
  execFileSync('javac', ['-d', folder, join(import.meta.dirname, 'Send.java')])
  const java = (name: string): ClientProgram => ({
    client: `java-${name}`,
    version: versionOf('java', '--version'),
    kinds: KINDS,
    command: (params) => [
      'java',
      '-cp',
      folder,
      'Send',
      name,
      urlOf(params),
      formOf(params),
      params.login?.token ?? '',
    ],
  })
  const libraryVersion = JSON.parse(readFileSync(join(CHECKOUT_ROOT, 'package.json'), 'utf8')).version
  const pythonEtcdVersion = versionOf(PYTHON, '-c', 'import importlib.metadata as m; print(m.version("python-etcd"))')
  return [
    { client: 'curl', version: versionOf('curl', '--version'), kinds: [...KINDS, 'health'], command: curlCommand },
    { client: 'fetch', version: process.versions.node, kinds: KINDS, command: fetchCommand },
    { client: 'library', version: libraryVersion, kinds: [...KINDS, 'stream'], command: libraryCommand },
    { client: 'python-etcd', version: pythonEtcdVersion, kinds: KINDS, command: pythonEtcdCommand },
    {
      client: 'etcdctl',
      version: versionOf('env', 'ETCDCTL_API=2', 'etcdctl', '-v'),
      kinds: KINDS,
      command: etcdctlCommand,
    },
    java('HttpClient'),
    java('HttpURLConnection'),
  ]
}

export function versionOf(file: string, ...args: readonly string[]): string {
  return /\d+(\.\d+)+/.exec(execFileSync(file, args, { encoding: 'utf8' }))?.[0] ?? 'unknown'
}

function urlOf({ kind, url, index }: RequestParams): string {
  if (kind === 'health') return `${url}/v1/health/service/web?passing`
  if (kind === 'poll') return `${url}/v2/keys${SERVICE}?wait=true&recursive=true&waitIndex=${index}`
  return `${url}/v2/keys${kind === 'list' ? SERVICE : KEY}`
}

function formOf({ kind }: RequestParams): string {
  return kind === 'put' ? FORM : ''
}

function curlCommand(params: RequestParams): readonly string[] {
  const login = params.login === undefined ? [] : ['-H', `Authorization: Bearer ${params.login.token}`]
  return ['curl', '-q', '-fsS', ...login, ...(params.kind === 'put' ? ['-XPUT', '-d', FORM] : []), urlOf(params)]
}

function fetchCommand(params: RequestParams): readonly string[] {
  const headers = JSON.stringify({ Authorization: params.login && `Bearer ${params.login.token}` })
  const write = params.kind === 'put' ? `method: 'PUT', body: new URLSearchParams('${FORM}')` : ''
  const script = `process.exit((await fetch('${urlOf(params)}', { headers: ${headers}, ${write} })).ok ? 0 : 1)`
  return [process.execPath, '-e', script]
}

function libraryCommand({ kind, url, login, index }: RequestParams): readonly string[] {
  const options = { endpoints: [url], auth: login && { token: login.token }, streams: kind !== 'poll' }
  const calls: Partial<Record<RequestKind, string>> = {
    get: `await client.get('${KEY}')`,
    put: `await client.set('${KEY}', '${VALUE}', { ttl: ${TTL} })`,
    list: `await client.get('${SERVICE}')`,
  }
  const script = `import { MusterClient } from ${JSON.stringify(join(CHECKOUT_ROOT, 'src/entry/client.ts'))}
    await using client = new MusterClient(${JSON.stringify(options)})
    ${calls[kind] ?? `for await (const _ of client.watch('${SERVICE}', { recursive: true, from: ${index} })) break`}`
  return [process.execPath, '-e', script]
}

function pythonEtcdCommand({ kind, url, login, index }: RequestParams): readonly string[] {
  const calls: Partial<Record<RequestKind, string>> = {
    get: `read('${KEY}')`,
    put: `write('${KEY}', '${VALUE}', ttl=${TTL})`,
    list: `read('${SERVICE}')`,
    poll: `watch('${SERVICE}', index=${index}, recursive=True)`,
  }
  const { hostname, port } = new URL(url)
  const user = login === undefined ? '' : `, username='${login.user}', password='${login.token}'`
  return [PYTHON, '-W', 'ignore', '-c', `import etcd; etcd.Client('${hostname}', ${port}${user}).${calls[kind]}`]
}

function etcdctlCommand({ kind, url, login, index }: RequestParams): readonly string[] {
  const args: Partial<Record<RequestKind, readonly string[]>> = {
    get: ['get', KEY],
    put: ['set', `--ttl=${TTL}`, KEY, VALUE],
    list: ['ls', SERVICE],
    poll: ['watch', '--recursive', `--after-index=${index - 1}`, SERVICE],
  }
  const user = login === undefined ? [] : [`--username=${login.user}:${login.token}`]
  return ['env', 'ETCDCTL_API=2', 'etcdctl', `--endpoints=${url}`, ...user, ...(args[kind] ?? [])]
}
