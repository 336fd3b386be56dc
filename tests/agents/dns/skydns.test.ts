/** Tests that records under `/skydns` are resolved as SkyDNS 2 resolves them. */
import { expect, test } from 'vitest'
import { findSkydns } from '../../../src/agents/dns/skydns.ts'
import type { NodeJson } from '../../../src/client/keys/node.ts'
import { directoryTreeOf, ViewTree } from '../../../src/client/watch/view.ts'
import { startDnsRig } from '../../support/dns-rig.ts'

/** Records by their paths below `/skydns/local/skydns`. */
function treeOf(records: Readonly<Record<string, object | string>>) {
  const view = new ViewTree('/skydns', 1_000, 1_000_000)
  for (const [path, record] of Object.entries(records)) {
    const value = typeof record === 'string' ? record : JSON.stringify(record)
    const node: NodeJson = { key: `/skydns/local/skydns/${path}`, value, createdIndex: 1, modifiedIndex: 1 }
    view.apply({ action: 'set', node })
  }
  return directoryTreeOf('/skydns', view.nodes)
}

/** `host:weight` of each, in order; undefined: no such name. */
function foundIn(tree, name: string): string | undefined {
  const found = findSkydns(tree.root, `${name}skydns.local`.split('.'), 5)
  return found?.endpoints
    .map(({ host, weight }) => `${host}:${weight}`)
    .toSorted()
    .join(' ')
}

test('a name matches all records below it, and `*` matches any label', () => {
  const tree = treeOf({
    'east/web/a': { host: '10.0.0.1' },
    'east/db/a': { host: '10.0.0.2' },
    'west/web/a': { host: '10.0.0.3' },
    'west/web/same': { host: '10.0.0.3' },
    'west/broken': 'no JSON',
  })
  expect({
    one: foundIn(tree, 'a.web.east.'),
    service: foundIn(tree, 'web.east.'),
    region: foundIn(tree, 'east.'),
    all: foundIn(tree, ''),
    star: foundIn(tree, 'web.*.'),
    starBelow: foundIn(tree, '*.east.'),
    any: foundIn(tree, 'any.web.*.'),
    starOfNothing: foundIn(tree, 'mail.*.'),
    nothing: foundIn(tree, 'north.'),
    deeperThanAll: foundIn(tree, 'x.a.web.east.'),
  }).toEqual({
    one: '10.0.0.1:100',
    service: '10.0.0.1:100',
    region: '10.0.0.1:50 10.0.0.2:50',
    all: '10.0.0.1:33 10.0.0.2:33 10.0.0.3:33',
    star: '10.0.0.1:50 10.0.0.3:50',
    starBelow: '10.0.0.1:50 10.0.0.2:50',
    any: '10.0.0.1:50 10.0.0.3:50',
    starOfNothing: undefined,
    nothing: undefined,
    deeperThanAll: undefined,
  })
})

test('field names are case-insensitive, `any` is a wildcard, and a record matches wildcard names below it', () => {
  const tree = treeOf({
    'east/web': { Host: '10.0.0.1', WEIGHT: 30, port: null },
    'west/web': { host: '10.0.0.9', hOST: '10.0.0.2', Weight: 10 },
  })
  expect(foundIn(tree, 'web.any.')).toBe('10.0.0.1:75 10.0.0.2:25')
  expect(foundIn(tree, 'x.*.web.east.')).toBe('10.0.0.1:100')
})

test('TargetStrip also applies to host names, and an SRV target is never an unresolvable name', () => {
  const tree = treeOf({
    'db/a': { host: 'one.db.example', TargetStrip: 1 },
    'db/b.lan': { host: '10.0.0.2' },
    'db/c': { host: '10.0.0.3' },
  })
  const targets = findSkydns(tree.root, ['db', 'skydns', 'local'], 5)?.endpoints.map(({ target }) => target)
  expect(targets).toEqual(['db.example', '', 'c.db.skydns.local'])
})

test('weights are normalized per priority, and the group of the shortest path filters the records', () => {
  const weighted = treeOf({
    'db/a': { host: '10.0.0.1', weight: 30 },
    'db/b': { host: '10.0.0.2', weight: 10 },
    'db/c': { host: '10.0.0.3', priority: 20, weight: 7 },
  })
  expect(foundIn(weighted, 'db.')).toBe('10.0.0.1:75 10.0.0.2:25 10.0.0.3:100')
  const grouped = treeOf({
    'dom/a': { host: '10.0.0.1', group: 'g1' },
    'dom/sub/b': { host: '10.0.0.2', group: 'g1' },
    'dom/sub/c': { host: '10.0.0.3', group: 'g2' },
    'dom/sub/d': { host: '10.0.0.4' },
  })
  expect(foundIn(grouped, 'dom.')).toBe('10.0.0.1:33 10.0.0.2:33 10.0.0.4:33')
  expect(foundIn(grouped, 'sub.dom.')).toBe('10.0.0.2:33 10.0.0.3:33 10.0.0.4:33')
})

test('a record is served with its port, TTL and text, and a host name becomes a CNAME that is followed', async () => {
  const { resolver, direct, settled } = await startDnsRig({ domain: 'skydns.local' })
  const set = (path: string, record: object) => direct.set(`/skydns/local/skydns/${path}`, JSON.stringify(record))
  await set('web/a', { host: '10.0.0.1', port: 8080, priority: 5, text: 'hello', ttl: 60 })
  await set('web/b', { host: 'fd00::1', port: 8081, priority: 5, targetstrip: 1 })
  await set('www', { host: 'a.web.skydns.local' })
  await set('_tcp/_http/a', { host: '10.0.0.7', port: 80 })
  await set('loop', { host: 'loop.skydns.local' })
  await settled()
  expect(await resolver.resolve4('a.web.skydns.local', { ttl: true })).toEqual([{ address: '10.0.0.1', ttl: 60 }])
  const services = await resolver.resolveSrv('web.skydns.local')
  expect(services.toSorted((one, other) => one.port - other.port)).toMatchObject([
    { name: 'a.web.skydns.local', port: 8080, priority: 5, weight: 50 },
    { name: 'web.skydns.local', port: 8081, priority: 5, weight: 50 },
  ])
  expect(await resolver.resolveTxt('web.skydns.local')).toEqual([['hello']])
  expect(await resolver.resolve4('www.skydns.local')).toEqual(['10.0.0.1'])
  expect(await resolver.resolveCname('www.skydns.local')).toEqual(['a.web.skydns.local'])
  expect(await resolver.resolveSrv('_http._tcp.skydns.local')).toMatchObject([{ name: 'a._http._tcp.skydns.local' }])
  expect(await resolver.resolve4('a._http._tcp.skydns.local')).toEqual(['10.0.0.7'])
  await expect(resolver.resolveSrv('_no._tcp.skydns.local')).rejects.toMatchObject({ code: 'ENOTFOUND' })
  await expect(resolver.resolve4('loop.skydns.local')).rejects.toMatchObject({ code: 'ENODATA' })
})

test('stops following records that refer to each other in a cycle, and returns the addresses found', async () => {
  const { resolver, direct, settled } = await startDnsRig({ domain: 'skydns.local' })
  const record = { host: 'ring.skydns.local' }
  for (let port = 1; port <= 20; port += 1) {
    await direct.set(`/skydns/local/skydns/ring/${port}`, JSON.stringify({ ...record, port }))
  }
  await direct.set('/skydns/local/skydns/ring/x', JSON.stringify({ host: '10.0.0.1' }))
  await settled()
  expect(await resolver.resolve4('ring.skydns.local')).toEqual(['10.0.0.1'])
})
