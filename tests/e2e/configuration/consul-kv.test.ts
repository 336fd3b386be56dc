/** Tests the Consul key-value API on real members: against the real Consul, with Consul clients, and with the recipes in `docs/consul.md`. */
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import Consul from 'consul'
import * as fc from 'fast-check'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { startServer } from '../../../src/entry/server.ts'
import { askConsul } from '../../support/consul-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster, stop } from '../../support/init-cluster.ts'
import { isInstalled } from '../../support/installed.ts'
import { commandBlocks, fileBlocks } from '../../support/page-blocks.ts'
import { startConsul } from '../../support/real-consul.ts'
import { cases } from '../../support/search.ts'

const PAGE = 'docs/consul.md'
const hasClients =
  ['consul', 'traefik'].every(isInstalled) && spawnSync('/usr/bin/python3', ['-c', 'import consul']).status === 0

async function startOne() {
  const server = await startServer()
  onTestFinished(() => server.stop())
  return { url: server.url, client: server.client() }
}

/** Without the indexes, and the type that Consul guesses for a raw value. */
async function comparable(url, target) {
  const { status, headers, body } = await askConsul(url, `kv/${target}`)
  if (status === 400) return status
  const text = JSON.stringify(body, (name, value) => (/^(Create|Modify)Index$/.test(name) ? typeof value : value))
  return {
    status,
    text,
    headers: ['index', 'knownleader', 'lastcontact'].filter((name) => headers.has(`x-consul-${name}`)),
  }
}

test.skipIf(!isInstalled('consul'))(
  'reads of random keys return the same responses as the real Consul (skipped without it)',
  async () => {
    const [theirs, { url: ours, client }] = await Promise.all([startConsul(), startOne()])
    const compare = async (key) => {
      const separators = ['/', '-', 'a/'].map((each) => `keys&separator=${each}`)
      for (const query of ['', 'raw', 'recurse', 'recurse=false&raw&separator=/', 'keys&recurse', ...separators]) {
        const target = `${encodeURIComponent(key)}?${query}`
        const [own, real] = await Promise.all([ours, theirs].map((url) => comparable(url, target)))
        expect(own, target).toEqual(real)
      }
    }
    await compare('')
    const name = fc.constantFrom(
      'a',
      'a',
      'a',
      'ab',
      'a-b',
      'a0',
      'a_',
      'A',
      'a,b',
      'a b+',
      '%2F',
      '?#;',
      'é',
      'ａ',
      '😀',
    )
    const key = fc.array(name, { minLength: 1, maxLength: 3 }).map((names) => names.join('/'))
    const entries = fc.array(fc.tuple(key, fc.constantFrom('', 'v', '<ü>\n😀'), fc.nat(8)), { minLength: 12 })
    await fc.assert(
      fc.property(entries, async (all) => {
        await askConsul(theirs, 'kv/?recurse', { method: 'DELETE' })
        for (const top of (await client.get('/')).node.nodes ?? []) await client.delete(top.key, { recursive: true })
        // A tree has no key that is a directory too.
        for (const [path, body] of all.filter(([one]) => !all.some(([other]) => other.startsWith(`${one}/`)))) {
          await client.set(`/${path}`, body)
          await askConsul(theirs, `kv/${encodeURIComponent(path)}`, { method: 'PUT', body })
        }
        const starts = all.slice(0, 5).map(([path, , length]) => [...path].slice(0, length).join(''))
        for (const start of new Set(['', 'a', 'a/', ...starts])) await compare(start)
      }),
      { numRuns: cases(10), endOnFailure: true },
    )
  },
)

test('the consul npm package can read and watch keys, and its writes fail with a hint to use `muster set`', async () => {
  const { url, client } = await startOne()
  const consul = new Consul({ host: '127.0.0.1', port: Number(new URL(url).port) })
  const seen = []
  const watch = consul.watch({ method: consul.kv.get, options: { key: 'app/', recurse: true } })
  onTestFinished(() => watch.end())
  watch.on('change', (entries) => seen.push(entries?.[0].Value ?? 'none')).on('error', (error) => seen.push(error))
  await expect.poll(() => seen).toEqual(['none'])
  await client.set('/app/db/name', 'grün')
  await expect.poll(() => seen).toEqual(['none', 'grün'])
  expect(await consul.kv.get('app/db/name')).toMatchObject({ Key: 'app/db/name', Value: 'grün' })
  expect(await consul.kv.keys({ key: 'app/', separator: '/' })).toEqual(['app/db/'])
  await expect(consul.kv.set('a', 'b')).rejects.toThrow(/muster set/)
})

const PYTHON = `
import consul, sys
kv = consul.Consul(host='127.0.0.1', port=sys.argv[1], token=sys.argv[2], scheme='https', verify=sys.argv[3]).kv
index, entries = kv.get('config/shop/', recurse=True)
print(entries[0]['Value'], kv.get('config/shop/none')[1], kv.get('config/', keys=True, separator='/')[1], flush=True)
print(kv.get('config/shop/', recurse=True, index=index)[1][0]['Value'])
`

/** A member with TLS, the service `shop` with its settings, and the page's proxy. */
async function openRecipes() {
  const cluster = await initCluster(['a'])
  const [member] = await cluster.startMembers()
  const ports = { 8000: await freePort(), 8080: await freePort(), 8500: await freePort() }
  const map = (text) => text.replace(/\b8\d{3}\b/g, (port) => ports[port]).replaceAll('10.0.0.7', '127.0.0.1')
  const [proxy, apply, service, grant, traefik, ...others] = commandBlocks(PAGE).map(({ commands }) => map(commands))
  expect(others, 'run the new block here').toEqual([])
  for (const { path, text } of fileBlocks(PAGE)) writeFileSync(cluster.path(path), map(text))
  const start = (commands) => {
    const child = cluster.start(commands)
    onTestFailed(() => console.error(commands, (child.stdout + child.stderr).slice(-1500)))
    return child
  }
  await cluster.run(`muster service add shop --out shop.json; echo 'db: {url: one}' >shop.yaml; ${apply}`)
  start(proxy)
  const get = (target) => askConsul(`http://127.0.0.1:${ports[8500]}`, target)
  await eventually('the proxy', async () => (await get('kv/config/shop/db/url?raw')).body === 'one')
  return { ...cluster, start, member, ports, get, root: cluster.connect(), service, grant, traefik }
}

test.skipIf(!hasClients)(
  'Consul clients and the documented recipes work with TLS and a service token (skipped without the clients)',
  async () => {
    const { start, run, refusal, read, path, seats, ports, get, root, service, grant, traefik } = await openRecipes()
    await root.set('/config/application/shared', 'yes')
    const [{ token }, ca] = [JSON.parse(read('shop.json')), 'muster-cluster/admin/ca.pem']
    const flags = `-http-addr ${seats[0].url} -ca-file ${ca} -token ${token}`
    expect(await run(`consul kv get ${flags} config/shop/db/url; consul kv get ${flags} -recurse config`)).toBe(
      'one\nconfig/shop/db/url:one\n',
    )
    expect(await refusal(`consul kv put ${flags} config/shop/a b`)).toMatch(/501.*muster set/)
    writeFileSync(path('read.py'), PYTHON)
    const python = start(`/usr/bin/python3 read.py ${seats[0].port} ${token} ${ca}`)
    const watch = start(`CONSUL_CACERT=${ca} consul watch ${flags} -type keyprefix -prefix config/shop/ cat`)
    await expect.poll(() => python.stdout).toBe("b'one' None ['config/shop/']\n")
    await expect.poll(() => watch.stdout).toContain(btoa('one'))
    await root.set('/config/shop/db/url', 'two')
    await expect.poll(() => python.stdout).toContain("b'two'")
    await expect.poll(() => watch.stdout).toContain(btoa('two'))

    // What Spring sends.
    const context = (name, more = '') => get(`kv/${encodeURIComponent(`config/${name}/`)}?recurse${more}`)
    const answers = await Promise.all(['application', 'shop,prod', 'shop'].map((name) => context(name)))
    expect(answers.map(({ status }) => status)).toEqual([404, 404, 200])
    const shared = context('application', `&wait=55s&index=${answers[0].index}`)
    await run(grant)
    expect((await shared).body).toMatchObject([{ Key: 'config/application/shared' }])

    await run(
      'mkdir -p www/actuator/health; echo UP >www/actuator/health/readiness; muster role grant shop-spring --read --dir /traefik',
    )
    start(
      service.replace(
        '-- java -jar target/service.jar',
        `--linger 0s -- python3 -m http.server --bind 127.0.0.1 ${ports[8080]} -d www`,
      ),
    )
    start(`${traefik} --providers.providersThrottleDuration=10ms`)
    await eventually('the instance', async () => (await get('health/service/shop?passing=true')).body.length === 1)
    const routed = async () => (await fetch(`http://127.0.0.1:${ports[8000]}/actuator/health/readiness`)).status
    await eventually('the route', async () => (await routed()) === 200)
    await root.set('/traefik/http/routers/shop/rule', 'PathPrefix(`/other`)')
    await eventually('the new rule', async () => (await routed()) === 404)
  },
)

test('the Consul index survives a restart, and a blocking query with an old index returns at once after a restore', async () => {
  const { run, startMembers, member, get, root } = await openRecipes()
  const settings = (more) =>
    eventually('an answer', async () => {
      const answer = await get(`kv/config/shop/?recurse${more}`)
      return answer.status === 200 && { index: answer.index, value: atob(answer.body[0].Value) }
    })
  await run('muster snapshot save old.snap')
  for (let at = 0; at < 20; at += 1) await root.set('/config/shop/db/url', `lost ${at}`)
  await root.set('/other', '')
  const before = await settings('')
  await stop(member)
  const [again] = await startMembers()
  expect(await settings('')).toEqual(before)
  await stop(again)
  await run(
    'muster init; mv muster-cluster/a/data lost; muster snapshot restore old.snap --config-file muster-cluster/a',
  )
  await startMembers()
  const after = await settings(`&index=${before.index}`)
  expect([after.value, after.index > before.index]).toEqual(['one', true])
})
