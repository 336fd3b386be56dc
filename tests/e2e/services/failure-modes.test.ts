/** Tests agent and member processes under the failures that the game-day tests do not cover. */

import { execFileSync } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import { closeSync, constants, openSync, readdirSync, rmSync, writeSync } from 'node:fs'
import process from 'node:process'
import { expect, onTestFinished, test } from 'vitest'
import { runMuster, startMuster } from '../../support/agent-process.ts'
import { NODE } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { MUSTER } from '../../support/commands.ts'
import { confd } from '../../support/confdir.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { clientOf, startOdd } from '../../support/odd-server.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const isRoot = process.getuid?.() === 0
const REGISTER = ['register', 'web', '--id', 'a', '--host', '127.0.0.1']

async function start(args = []) {
  const { folder, urls, members } = await startCluster({ members: 1, args })
  const client = clientOf(urls)
  return {
    ...{ folder, client, url: urls[0], member: members[0] },
    agent: (...words) => startMuster(folder, urls, words),
    muster: (...words) => runMuster(folder, urls, words),
    count: async () => ((await client.request('GET', '/v2/keys/services/web/a')).status === 200 ? 1 : 0),
    env: { MUSTER_ENDPOINTS: urls[0], MUSTER_RUNTIME_DIR: `${folder}/run` },
  }
}

test('instances held past their TTL are listed as unconfirmed until they renew or `muster expire` removes them', async () => {
  const { client, muster, agent } = await start(['--hold-mass-expiry', '--hold-mass-expiry-for', '1h'])
  const health = async () => (await client.request('GET', '/v1/health/service/web?passing')).text
  await health()
  const record = JSON.stringify({ host: 'h', port: 80, ttl: 600, since: '2026-01-01T00:00:00Z' })
  // Far less is left than the TTL in their records, so they are overdue at once.
  for (const id of 'abc') await client.set(`/services/web/${id}`, record, { ttl: 200 })
  await eventually('three marks', async () => (await health()).match(/"Output":"unconfirmed/g)?.length === 3)
  expect(await muster('discover', 'web')).toMatch(/^a .*passing .*unconfirmed: it stopped renewing/m)
  await client.refresh('/services/web/c', { ttl: 600 })
  expect([await muster('expire', 'web', 'b'), await muster('expire', 'web')]).toEqual(['b: removed\n', 'a: removed\n'])
  expect((await agent('expire', 'web').exited).code).toBe(4)
  await eventually('no mark', async () => !(await health()).includes('unconfirmed'))
  expect(JSON.parse(await health())).toHaveLength(1)
})

test('a member without a quorum closes its watches, marks Consul responses stale, and returns SERVFAIL for DNS', async () => {
  const cluster = await startCluster()
  const [alone, ...others] = cluster.members
  const dns = `127.0.0.1:${await freePort()}`
  await alone.terminate()
  alone.spec.args = ['--listen-dns', dns, '--dns-max-stale', '4s']
  await alone.start()
  const { index } = await clientOf([alone.url]).set('/services/web/a', '10.0.0.1:80')
  const resolver = new Resolver()
  resolver.setServers([dns])
  await eventually('the name', () => resolver.resolve4('web.service.muster'))
  const blocked = fetch(`${alone.url}/v1/health/service/web?index=${index}&wait=10m`)
  const watch = (await fetch(`${alone.url}/v2/keys/k?wait=true`)).text()
  await Promise.all([expect(watch).rejects.toThrow(), ...others.map((other) => other.kill())])
  const { headers } = await blocked
  expect(headers.get('x-consul-effective-consistency')).toBe('stale')
  expect(Number(headers.get('x-consul-lastcontact'))).toBeGreaterThan(5000)
  await expect(resolver.resolve4('web.service.muster')).rejects.toMatchObject({ code: 'ESERVFAIL' })
  await cluster.start()
  await eventually('the name again', () => resolver.resolve4('web.service.muster'))
})

test('env and ambassador start from their cache while the store is down, and env resumes when it is back', async () => {
  const { folder, client, member, agent } = await start()
  const backend = await startOdd((_, response) => response.setHeader('Connection', 'close').end('served'))
  await client.set('/services/web/a', new URL(backend.url).host)
  await client.set('/app/db', 'good')
  const cache = ['--cache-dir', `${folder}/cache`]
  const listen = `127.0.0.1:${await freePort()}`
  const program = ['sh', '-c', 'echo "DB=$DB"; while [ $DB != fatal ] && kill -0 $PPID; do sleep 0.1; done']
  const startBoth = () => [
    agent('env', ...cache, '--wait', '10ms', '/app', '--', ...program),
    agent('ambassador', 'web', '--listen', listen, ...cache),
  ]
  const first = startBoth()
  await eventually(
    'both caches',
    () => readdirSync(`${folder}/cache`).filter((name) => name.endsWith('.cache')).length === 2,
  )
  await client.set('/app/db', 'fatal')
  await Promise.all([first[0].exited, first[1].end()])
  await client.set('/app/db', 'mended')
  await member.kill()
  const [env, ambassador] = startBoth()
  for (const each of [env, ambassador]) await each.untilOutput(/starting from the cache/)
  await env.untilOutput(/DB=good/)
  expect(await (await fetch(`http://${listen}/`)).text()).toBe('served')
  const once = (...words) => agent('env', '--onetime', ...cache, ...words, '/app', '--', 'printenv', 'DB')
  const ends = [once(), once('--allow-cached'), once('--allow-cached', '--username', 'other:secret')].map(
    async (child) => [(await child.exited).code, child.stdout],
  )
  expect(await Promise.all(ends)).toEqual([
    [1, ''],
    [0, 'good\n'],
    [1, ''],
  ])
  await member.start()
  await env.untilOutput(/DB=mended/)
})

test('SIGQUIT is forwarded only after the instance is deregistered, and a program that survives it is re-registered', async () => {
  const { url, agent, count } = await start()
  const port = await freePort()
  const program = `
    process.on('SIGQUIT', async () => console.log('address', (await fetch('${url}/v2/keys/services/web/a')).status))
    setInterval((parent) => process.ppid === parent || process.exit(), 100, process.ppid)
    net.createServer().listen(${port}, '127.0.0.1')`
  const sidecar = agent(...REGISTER, '--port', `${port}`, '--check', 'tcp', '--', NODE, '-e', program)
  await expect.poll(count).toBe(1)
  sidecar.kill('SIGQUIT')
  expect((await sidecar.untilOutput(/address (\d+)/))[1]).toBe('404')
  await expect.poll(count).toBe(1)
})

test('an agent exits with the right status even when its stderr pipe is full and never read', async () => {
  const { folder, env } = await start()
  execFileSync('mkfifo', [`${folder}/log`])
  const pipe = openSync(`${folder}/log`, constants.O_RDWR | constants.O_NONBLOCK)
  onTestFinished(() => closeSync(pipe))
  writeSync(pipe, Buffer.alloc(4 * 1024 * 1024))
  const missing = `${folder}/missing`
  for (const [status, ...words] of [
    [7, ...REGISTER, '--port', '80', '--', 'sh', '-c', 'exit 7'],
    [127, ...REGISTER, '--port', '80', '--', missing],
    [127, 'env', '/', '--', missing],
    [1, 'render', '--confdir', missing],
    [1, 'registrator', '--log-format', 'json', '--file', missing],
    [1, 'dns', '--listen', new URL(env.MUSTER_ENDPOINTS).host],
  ]) {
    const agent = startChild('sh', ['-c', `exec "$@" 2>${folder}/log`, 'sh', NODE, MUSTER, ...words], { env })
    expect((await agent.exited).code, words.join(' ')).toBe(status)
  }
})

test.runIf(isRoot)('agents exit even when they lack permission to signal their child processes', async () => {
  const { folder, env } = await start()
  const foreign = `exec setpriv --reuid 65534 sh -c 'echo runs; exec >&- 2>&-; while [ -e ${folder} ]; do sleep 0.2; done'`
  const confdir = await confd('/', 'text', `reload_cmd = "${foreign}"\ncommand_timeout = "500ms"`)
  const run = (...words) =>
    startChild('setpriv', ['--bounding-set', '-kill', '--inh-caps', '-kill', NODE, MUSTER, ...words], { env })
  const render = run('render', '--onetime', '--confdir', confdir).mayFail()
  const checker = run(...REGISTER, '--port', '80', '--check', `cmd:${foreign}`, '--check-timeout', '500ms')
  const parents = [
    run('register', 'other', '--port', '80', '--', 'sh', '-c', foreign),
    run('env', '--kill-timeout', '1s', '/', '--', 'sh', '-c', foreign),
  ]
  for (const parent of parents) {
    await parent.untilOutput(/runs/)
    parent.kill('SIGTERM')
  }
  for (const each of [render, checker]) await each.untilOutput(/cannot be killed/)
  for (const each of [render, ...parents]) expect((await each.exited).code).toBe(1)
  expect(parents[0].stderr).toMatch(/^muster: cannot signal process \d+: kill EPERM: waiting until it ends/m)
  expect(parents[1].stderr).toContain('waiting until it ends, for 1 s at most\n')
})

test.runIf(isRoot)(
  'a health check pauses while its earlier processes cannot be killed, and resumes once they exit',
  async () => {
    const { env } = await start()
    const hold = await scratchDir()
    const foreign = `setpriv --reuid 65534 sh -c 'while [ -e ${hold} ]; do sleep 0.5; done'; true`
    const check = ['--check', `cmd:${foreign}`, '--check-timeout', '100ms', '--check-interval', '100ms']
    const words = [NODE, MUSTER, ...REGISTER, '--port', '80', ...check]
    const sidecar = startChild('setpriv', ['--bounding-set', '-kill', '--inh-caps', '-kill', ...words], { env })
    await sidecar.untilOutput(/earlier runs cannot be killed/)
    rmSync(hold, { recursive: true })
    await sidecar.untilOutput(/passing/)
  },
)

test.runIf(isRoot)(
  "register tracks changes of the machine's IP address, even when the network comes up late",
  async () => {
    const env = { MUSTER_RUNTIME_DIR: `${await scratchDir()}/run` }
    const sidecar = startChild(
      'unshare',
      ['-n', NODE, MUSTER, '--endpoints', '127.0.0.1:1', 'register', 'web', '--port', '80', '--check', 'tcp'],
      { env },
    )
    const ip = (...lines) =>
      execFileSync('nsenter', ['-n', '-t', `${sidecar.pid}`, 'ip', '-batch', '-'], { input: `${lines.join('\n')}\n` })
    await sidecar.untilOutput(/at 127.0.0.1:80/)
    ip(
      'link add e0 type veth peer name e1',
      'link set lo up',
      'link set e0 up',
      'link set e1 up',
      'addr add 10.9.0.1/32 dev e0',
    )
    await sidecar.untilOutput(/at 10.9.0.1:80/)
    ip('addr del 10.9.0.1/32 dev e0', 'addr add 10.9.0.2/32 dev e0')
    // The check has moved too: the old address is unreachable, and only the new one can refuse.
    await expect.poll(() => sidecar.stderr).toMatch(/at 10.9.0.2:80.*reason=ECONNREFUSED/s)
  },
)
