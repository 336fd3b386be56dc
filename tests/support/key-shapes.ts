/** Valid writes that cost a member as much memory or time as possible, for `memory-trial.ts`. */
import { SEED } from './search.ts'

export const AS_ROOT = `Basic ${btoa('root:r')}`
/** Holds every role of the shape `access`. */
export const AS_HOLDER = `Basic ${btoa('holder:h')}`
const DAY_SECONDS = 86_400

export interface Write {
  readonly method: string
  readonly path: string
  readonly body?: string | undefined
  /** 1 if missing. */
  readonly keys?: number
}

export interface Shape {
  /** Sent until the store is full. */
  write(n: number): Write
  readonly writers: number
  /** Sent before that, one after the other. A series also ends when it is refused as too large. */
  readonly first?: readonly { readonly count: number; write(n: number): Write }[]
}

type Key = readonly [key: string, value: string, ttl?: number]

/** One request for each key, from many clients. */
function puts(pathOf: (n: number) => string, value: string): Shape {
  const write = (n: number) => ({
    method: 'PUT',
    path: `/v2/keys${pathOf(n)}?noValueOnSuccess=true`,
    body: `value=${value}`,
  })
  return { write, writers: 96 }
}

function transactions(keys: number, keyOf: (n: number) => Key): Shape {
  const write = (n: number): Write => {
    const changes = Array.from({ length: keys }, (_, at) => {
      const [key, value, ttl] = keyOf(n * keys + at)
      return { action: 'set', key, value, ttl }
    })
    return { method: 'POST', path: '/muster/v1/txn', body: JSON.stringify({ changes }), keys }
  }
  return { write, writers: 3 }
}

/** Short, and different for each number and seed. */
function word(n: number): string {
  return (Math.imul(n + SEED, 0x9e3779b1) >>> 0).toString(36)
}

function words(n: number, count: number): string[] {
  return Array.from({ length: count }, (_, at) => word(n * count + at))
}

function record(n: number, fields: object): string {
  return JSON.stringify({ host: `10.${(n >> 16) & 255}.${(n >> 8) & 255}.${n & 255}`, port: 80, ...fields })
}

function json(method: string, path: string, body: object): Write {
  return { method, path, body: JSON.stringify(body) }
}

/** DNS is asked for the service `s0`, and for the names below `skydns.local`. */
const SERVICE_SHAPES = {
  tags: transactions(200, (n) => [`/services/s${n % 4}/${n}`, record(n, { tags: words(n, 256) }), DAY_SECONDS]),
  attributes: transactions(100, (n) => [
    `/services/s${n >> 10}/${n}`,
    record(n, { attrs: Object.fromEntries(words(n, 256).map((name) => [name, ''])) }),
  ]),
  instances: transactions(1000, (n) => [`/services/s${n >> 17}/${word(n)}`, 'h:1', DAY_SECONDS]),
  services: transactions(500, (n) => [`/services/s${n}/1`, record(n, { tags: ['a'] }), DAY_SECONDS]),
  directories: transactions(5, (n) => [`/services/s${n}${'/a'.repeat(120)}/1`, 'h:1']),
  'long names': transactions(50, (n) => [
    `/services/${n % 2 === 0 ? `${'a.'.repeat(120)}${n}` : `ж${'"'.repeat(3900)}${n}`}/1`,
    'h:1',
  ]),
  'non-ASCII values': transactions(4, (n) => [`/services/s0/${n}`, record(n, { text: `ж${'x'.repeat(60_000)}` })]),
  skydns: transactions(1000, (n) => [`/skydns/local/skydns/${n % 2 === 0 ? '_tcp' : 'web'}/${word(n)}`, record(n, {})]),
} as const satisfies Record<string, Shape>

/** Users and roles of as many short patterns as fit, and tokens. */
function access(users: number, tokens: number): NonNullable<Shape['first']> {
  const roleOf = (n: number) => ({
    role: `r${n}`,
    permissions: { kv: { read: words(n, 24_000).map((name) => `/${name}`) } },
  })
  const declare = (n: number): Write => {
    const some = words(n, 500).map((name) => ({ user: `u${name}`, roles: [] }))
    return json('POST', '/muster/v1/access', { users: some })
  }
  const roles = Array.from({ length: 1000 }, (_, n) => `r${n}`)
  return [
    { count: 1, write: () => json('PUT', '/v2/auth/users/root', { user: 'root', password: 'r' }) },
    { count: 1, write: () => json('PUT', '/v2/auth/users/holder', { user: 'holder', password: 'h', roles }) },
    { count: 1, write: () => ({ method: 'PUT', path: '/v2/auth/enable' }) },
    { count: users / 500, write: declare },
    { count: tokens, write: () => json('POST', '/muster/v1/tokens', { user: 'holder', note: 'ж'.repeat(200) }) },
    { count: roles.length, write: (n) => json('PUT', `/v2/auth/roles/r${n}`, roleOf(n)) },
  ]
}

const ALL = Object.values(SERVICE_SHAPES)

export const SHAPES = {
  '100 bytes': puts((n) => `/k/${n}`, 'x'.repeat(100)),
  '100 KB': puts((n) => `/k/${n}`, 'x'.repeat(100_000)),
  '2 MB': puts((n) => `/k/${n}`, 'x'.repeat(2_000_000)),
  deep: puts((n) => `/k/${n}${'/abcdefghijklmno'.repeat(249)}`, 'x'),
  ...SERVICE_SHAPES,
  access: { ...SERVICE_SHAPES.instances, first: access(9_500, 2_000) },
  /** Every other write is of tags, and the seed picks the rest. */
  mixed: {
    write: (n) =>
      (n % 2 === 0 ? SERVICE_SHAPES.tags : (ALL[Number.parseInt(word(n), 36) % ALL.length] as Shape)).write(n),
    writers: 3,
    first: access(500, 10),
  },
} as const satisfies Record<string, Shape>
