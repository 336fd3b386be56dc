/** Rebuilds the requests of real clients byte for byte from the templates that `record.ts` stored in `recorded.json`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** `members` is the request that etcdctl sends before each command. The last four kinds belong to Consul's API. */
export type RequestKind =
  'get' | 'put' | 'list' | 'poll' | 'stream' | 'members' | 'health' | 'services' | 'service' | 'checks'

export interface Recording {
  readonly client: string
  readonly version: string
  readonly kind: RequestKind
  readonly hasLogin: boolean
  readonly path: string
  /** Empty or beginning with `?`. May contain the placeholder `{index}`. */
  readonly query: string
  /** May contain the placeholders `{value}` and `{ttl}`. */
  readonly body: string
  /** One string per socket read, with the placeholders `{target}`, `{host}`, `{token}`, `{basic}`, `{length}` and `{body}`. */
  readonly packets: readonly string[]
}

/** A user and token. A client that supports only passwords sends the token as the password. */
export interface BenchLogin {
  readonly user: string
  readonly token: string
}

/** The values for a recording's placeholders. */
export interface RequestValues {
  /** The host and port. */
  readonly host: string
  readonly login?: BenchLogin | undefined
  /** Replaces the path, and keeps the client's own query. */
  readonly path?: string
  /** Replaces both the path and the query. */
  readonly target?: string
  /** The index for a long poll or a blocking query. */
  readonly index?: number
  /** `value` and `ttl` are inserted into the form that the client sent. */
  readonly value?: string
  readonly ttl?: number
  /** Replaces the whole form. */
  readonly body?: string
}

export const RECORDED_FILE = join(import.meta.dirname, 'recorded.json')
export const RECORDINGS: readonly Recording[] = JSON.parse(readFileSync(RECORDED_FILE, 'utf8'))

/** Returns the packets of a client's request. @throws Error if no request of that kind is recorded for the client. */
export function requestOf(client: string, kind: RequestKind, values: RequestValues): readonly string[] {
  const hasLogin = values.login !== undefined
  const found = RECORDINGS.find((one) => one.client === client && one.kind === kind && one.hasLogin === hasLogin)
  if (found === undefined) throw new Error(`no request "${kind}" of ${client} is recorded`)
  return packetsOf(found, values)
}

/** Returns the packets of one recording. Use it to iterate over all recordings, since Traefik has several of one kind. */
export function packetsOf(recording: Recording, values: RequestValues): readonly string[] {
  const { host, login, path = recording.path, index = 1, value = '', ttl = 30 } = values
  const target = values.target ?? path + fillPlaceholders(recording.query, { index })
  const body = values.body ?? fillPlaceholders(recording.body, { value: encodeURIComponent(value), ttl })
  const secrets = login === undefined ? {} : { token: login.token, basic: encodeBasicAuth(login) }
  const parts = { host, target, body, length: Buffer.byteLength(body), ...secrets }
  return recording.packets.map((packet) => fillPlaceholders(packet, parts))
}

export function encodeBasicAuth({ user, token }: BenchLogin): string {
  return Buffer.from(`${user}:${token}`).toString('base64')
}

function fillPlaceholders(text: string, parts: Readonly<Record<string, string | number | undefined>>): string {
  return text.replace(/\{(\w+)\}/g, (_, name: string) => {
    if (parts[name] === undefined) throw new Error(`the recorded request needs a ${name}`)
    return String(parts[name])
  })
}
