/** Requests all of a member's data, through DNS and through every route that reads keys or derives data from them. */
import assert from 'node:assert'
import { Resolver } from 'node:dns/promises'
import { readFileSync } from 'node:fs'
import { finished } from 'node:stream/promises'
import { type Dispatcher, request } from 'undici'
import { parse } from 'yaml'
import { AS_HOLDER, AS_ROOT } from './key-shapes.ts'

const { paths } = parse(readFileSync(new URL('../../docs/openapi.yaml', import.meta.url), 'utf8'))

/** For the routes whose path has a parameter, or that need a query to do their most. A new one without an entry gets its path as it is. */
const TARGETS: Readonly<Record<string, readonly string[]>> = {
  '/v2/keys/{key}': ['/v2/keys/?recursive=true&sorted=true', '/v2/keys/services/s0'],
  '/muster/v1/events': ['/muster/v1/events?key=/&recursive=true&waitIndex=3'],
  '/muster/v1/history': ['/muster/v1/history?key=/&limit=1000', '/muster/v1/history?key=/none'],
  '/muster/v1/status': ['/muster/v1/status?digest=true'],
  '/v1/catalog/services': ['/v1/catalog/services', '/v1/catalog/services?filter=ServiceID!=none'],
  '/v1/health/state/{state}': ['/v1/health/state/any', '/v1/health/state/critical'],
  '/v1/kv/{key}': ['/v1/kv/?recurse', '/v1/kv/?keys', '/v1/kv/services/?keys&separator=/'],
  '/v2/auth/users/{name}': ['/v2/auth/users/holder'],
  '/v2/auth/roles/{name}': ['/v2/auth/roles/r0'],
}
const GETS = Object.keys(paths)
  .filter((path) => 'get' in paths[path])
  .flatMap((path) => TARGETS[path] ?? [path.replace(/\{\w+\}/, 's0')])

const POSTS: readonly (readonly [string, object])[] = [
  ['txn', { conditions: [{ key: '/services', unchangedSince: 1 }], changes: [{ action: 'delete', key: '/none' }] }],
  ['renew', { keys: Array.from({ length: 10_000 }, (_, at) => `/services/s0/${at}`), ttl: 86_400 }],
  ['revert', { index: 20, dryRun: true }],
  ['access', { users: [{ user: 'more', roles: [] }], dryRun: true }],
  ['purge', { key: '/none' }],
]

const REFUSALS = /no memory for the answer|"errorCode":401|cannot be reverted|Insufficient credentials/

const NAMES = ['s0.service.muster', 'none.s0.service.muster', '_s0._tcp.service.muster', 'none.service.muster']
const SKYDNS_NAMES = ['web.skydns.local', '_tcp.skydns.local', 'none.*.skydns.local']
const DNS_MS_MAX = 60_000

/** A route may refuse, but it has to answer, and must not fail. Its DNS needs the domain `skydns.local` too. */
export async function visitEveryRoute(url: string, dnsPort: number, dispatcher: Dispatcher): Promise<void> {
  const visit = async (method: string, target: string, authorization: string, json?: object): Promise<void> => {
    const headers = { authorization }
    const { statusCode, body } = await request(url + target, {
      method,
      headers,
      dispatcher,
      body: json && JSON.stringify(json),
    })
    if (statusCode >= 400) {
      const text = await body.text()
      assert([404, 409, 412, 413].includes(statusCode) || REFUSALS.test(text), `${target}: ${statusCode} ${text}`)
    } else if (target.includes('/events')) {
      // It never ends.
      for await (const _ of body) break
    } else await finished(body.resume())
  }
  for (const target of GETS) await visit('GET', target, AS_ROOT)
  for (const target of ['/v2/keys/none', '/muster/v1/user', '/metrics', '/v1/catalog/services'])
    await visit('GET', target, AS_HOLDER)
  for (const [name, body] of POSTS) await visit('POST', `/muster/v1/${name}`, AS_ROOT, body)
  const ask = (name: string, type: string) => {
    // One for each query: after a quick answer, a resolver ignores `timeout` and gives up within seconds.
    const resolver = new Resolver({ timeout: DNS_MS_MAX, maxTimeout: DNS_MS_MAX, tries: 3 })
    resolver.setServers([`127.0.0.1:${dnsPort}`])
    return resolver
      .resolve(name, type)
      .catch(({ code }) => assert.match(code, /^E(NOTFOUND|NODATA|SERVFAIL)$/, `${name}: ${code}`))
  }
  await Promise.all([...NAMES, ...SKYDNS_NAMES].flatMap((name) => ['A', 'SRV', 'TXT'].map((type) => ask(name, type))))
}
