/** Tests that `muster init` updates the generated folders to match the cluster description in cluster.yaml. */

import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { parseDescription } from '../../../src/init/plan/cluster-description.ts'
import { initCluster, seatOf } from '../../support/init-cluster.ts'
import { fileBlocks } from '../../support/page-blocks.ts'

const FILES = 'find muster-cluster -type f ! -name cluster.yaml | sort | xargs cksum'

test("init applies the manual's cluster.yaml to options, certificates and connection files, and is idempotent", async () => {
  const { run, read, describe, refusal, seats } = await initCluster(['a'])
  // The page's names are not ours to dial.
  const init = `muster init --endpoints ${seats[0].url}`
  describe(/.*/s, fileBlocks('docs/init.md')[0].text.replace('names:', '  b: { host: db2.example.com }\nnames:'))
  expect(await run(`cp $MUSTER_CONNECTION muster-cluster/admin/shop.json; rm -r muster-cluster/a; ${init}`)).toMatch(
    /Copy muster-cluster\/a to db1.example.com, and restart.*b is new.*Copy muster-cluster\/admin\/shop.json/s,
  )
  expect(read('muster-cluster/a/musterd.yaml')).toContain(
    'listen-client-urls: "https://10.0.0.1:2379,https://127.0.0.1:2379"',
  )
  expect(read('muster-cluster/b/musterd.yaml')).toMatch(
    /listen-peer-urls: "https:\/\/\[::\]:2380".*a=https:\/\/10.0.0.1:2380,.*log-format: "json"/s,
  )
  expect(new X509Certificate(read('muster-cluster/a/server.pem')).subjectAltName).toContain(
    'DNS:db1.example.com, DNS:muster.example.com',
  )
  expect(JSON.parse(read('muster-cluster/admin/shop.json')).endpoints).toEqual(['https://muster.example.com:2379'])
  const before = await run(FILES)
  expect(await run(init)).toBe('All folders agree with the description.\n')
  describe(/names:.*/s, 'names: [other.example.com]\noptions: { log-formt: json }')
  expect(await refusal(init)).toContain('unrecognized key log-formt')
  expect(await run(FILES)).toBe(before)
})

test('a cluster from init --names is operated through a tunnel, which no connection file mentions', async () => {
  const { run, read, refusal, startMembers } = await initCluster([])
  const { word, port, url } = await seatOf('a')
  await run(`muster init --names localhost,muster.example.com ${word}`)
  expect(new X509Certificate(read('muster-cluster/a/server.pem')).subjectAltName).toContain('DNS:muster.example.com')
  expect(await refusal('muster init --names other.example.com')).toContain('--names is for a new cluster')
  await startMembers(['a'])
  await run(`muster --endpoints https://localhost:${port} service add shop --out shop.json`)
  expect(JSON.parse(read('shop.json')).endpoints).toEqual([url])
})

test.each([
  ['- a', 'expected names'],
  ['members: {}', 'members: expected at least one'],
  ['members: { a: { hots: x } }', 'members.a: unknown field "hots"'],
  ['members: { ../a: { host: x } }', 'members: ../a: A name has'],
  ['members: { a: { host: 0.0.0.0 } }', 'members.a.host: Expected the address'],
  ['members: { a: { host: x, client-port: http } }', 'members: a: Expected two different ports'],
  ['members: { a: { host: x }, b: { host: x } }', 'has this host and port already'],
  ['members: { a: { host: x } }\nplain: no', 'plain: expected true or false'],
  ['members: { a: { host: x } }\nendpoints: http://x:1', 'endpoints[0]: expected https'],
])('rejects the invalid cluster description %j', (text, message) => {
  expect(() => parseDescription(text)).toThrow(message)
})
