/** Requests as real clients send them, byte for byte, from what `record.ts` has stored in `recorded.json`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** `members` is etcdctl's question before each command. The last four belong to Consul's API. */
export type Kind = 'get' | 'put' | 'list' | 'poll' | 'stream' | 'members' | 'health' | 'services' | 'service' | 'checks'

export interface Recording {
  readonly client: string
  readonly version: string
  readonly kind: Kind
  readonly hasLogin: boolean
  readonly path: string
  /** Empty or beginning with `?`. It may hold `{index}`. */
  readonly query: string
  /** It may hold `{value}` and `{ttl}`. */
  readonly body: string
  /** What arrived in one read each, with `{target}`, `{host}`, `{token}`, `{basic}`, `{length}` and `{body}`. */
  readonly packets: readonly string[]
}

/** A client that knows only passwords sends the token as one. */
export interface Login {
  readonly user: string
  readonly token: string
}

/** What is put into a recording. */
export interface Filling {
  /** With its port. */
  readonly host: string
  readonly login?: Login | undefined
  /** Replaces the path, and keeps the client's own query. */
  readonly path?: string
  /** Replaces both. */
  readonly target?: string
  /** That a poll or a blocking query names. */
  readonly index?: number
  /** These two go into the client's own form. */
  readonly value?: string
  readonly ttl?: number
  /** Replaces the whole form. */
  readonly body?: string
}

export const RECORDED_FILE = join(import.meta.dirname, 'recorded.json')
export const RECORDINGS: readonly Recording[] = JSON.parse(readFileSync(RECORDED_FILE, 'utf8'))

/** The packets of a client's request. @throws Error when it has no request of that kind. */
export function requestOf(client: string, kind: Kind, filling: Filling): readonly string[] {
  const hasLogin = filling.login !== undefined
  const found = RECORDINGS.find((one) => one.client === client && one.kind === kind && one.hasLogin === hasLogin)
  if (found === undefined) throw new Error(`no request "${kind}" of ${client} is recorded`)
  return packetsOf(found, filling)
}

/** For those who go through all recordings: Traefik has several of one kind. */
export function packetsOf(recording: Recording, filling: Filling): readonly string[] {
  const { host, login, path = recording.path, index = 1, value = '', ttl = 30 } = filling
  const target = filling.target ?? path + fill(recording.query, { index })
  const body = filling.body ?? fill(recording.body, { value: encodeURIComponent(value), ttl })
  const secrets = login === undefined ? {} : { token: login.token, basic: basicOf(login) }
  const parts = { host, target, body, length: Buffer.byteLength(body), ...secrets }
  return recording.packets.map((packet) => fill(packet, parts))
}

export function basicOf({ user, token }: Login): string {
  return Buffer.from(`${user}:${token}`).toString('base64')
}

function fill(text: string, parts: Readonly<Record<string, string | number | undefined>>): string {
  return text.replace(/\{(\w+)\}/g, (_, name: string) => {
    if (parts[name] === undefined) throw new Error(`the recorded request needs a ${name}`)
    return String(parts[name])
  })
}
