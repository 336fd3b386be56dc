/** Tests inspecting and controlling instances from another machine: status reasons, `muster discover` and `muster drain`. */
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { MusterClient } from '../../../src/entry/client.ts'
import { runMuster, startMuster } from '../../support/agent-process.ts'
import { clusterOfFile } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir } from '../../support/scratch.ts'

const cluster = clusterOfFile({ members: 1 })

/** `elsewhere` has no way to the sockets of the agents. */
async function machines() {
  const [own, other] = [await scratchDir(), await scratchDir()]
  const { urls } = cluster()
  return {
    client: new MusterClient({ endpoints: urls }),
    start: (words: string) => startMuster(own, urls, words.split(' ')),
    here: (words: string) => runMuster(own, urls, words.split(' ')),
    elsewhere: async (...words: string[]) => {
      const child = startMuster(other, urls, words)
      return { code: (await child.exited).code, stdout: child.stdout, stderr: child.stderr }
    },
  }
}

test('a remote drain records its reason, survives an agent restart, and can be undone remotely or locally', async () => {
  const { client, start, here, elsewhere } = await machines()
  await using _ = client
  const register = 'register web --host 127.0.0.1 --port 80 --id one'
  const first = start(register)
  const statuses = async () =>
    (await client.discoverNow('web', { healthyOnly: false })).instances.map(({ status }) => status)
  await expect.poll(statuses).toEqual(['passing'])
  expect(await elsewhere('drain', 'web', '--reason', 'new kernel')).toEqual({
    code: 0,
    stdout: 'one: draining\n',
    stderr: '',
  })
  expect((await elsewhere('discover', 'web', '--all')).stdout).toMatch(/REASON\none .* draining +\S+Z +new kernel\n$/)
  first.kill('SIGTERM')
  await first.exited

  const { index } = await client.get('/services/web')
  start(register)
  await expect.poll(statuses).toEqual(['draining'])
  const { index: drainedAt } = await client.set('/services/web/mark', '')
  const { event } = await client.poll('/services/web', { recursive: true, waitIndex: index + 1 })
  expect(event?.node.modifiedIndex, 'no address was written before the mark').toBe(drainedAt)

  expect((await elsewhere('undrain', 'web', '127.0.0.1:80')).stdout).toBe('one: passing\n')
  await client.set('/services/web/_drain/one', '')
  await expect.poll(statuses).toEqual(['draining'])
  expect(await here('agent undrain web')).toBe('one: passing\n')
  await here('agent drain web')
  expect(await elsewhere('undrain', 'web')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('muster agent undrain'),
  })
})

test('drain waits for the updated instance record when the address deletion event arrives first', async () => {
  await using client = new MusterClient({ endpoints: cluster().urls })
  const record = { host: '10.0.0.2', port: 80, ttl: 30 }
  await client.set('/services/late/_meta/one', JSON.stringify(record))
  await client.set('/services/late/one', '10.0.0.2:80')
  const streams = new Map()
  let onRead = () => {}
  const proxy = createServer((asked, response) => {
    const { url, method, headers } = asked
    const passed = request(cluster().urls[0] + url, { method, headers }, (answer) => {
      response.writeHead(answer.statusCode, answer.headers).flushHeaders()
      answer.on('error', () => {}).pipe(response)
      if (url.includes('/events?')) streams.set(url.includes('_meta') ? 'records' : 'addresses', answer)
      if (url.startsWith('/v2/keys/')) onRead()
    })
    asked.pipe(passed).on('error', () => response.destroy())
    response.on('close', () => passed.destroy())
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => proxy.close().closeAllConnections())

  const urls = [`http://127.0.0.1:${proxy.address().port}`]
  const drain = startMuster(await scratchDir(), urls, ['drain', 'late', '--wait', '2m'])
  await eventually('both streams', () => streams.size === 2)
  streams.get('records').pause()
  await client.set('/services/late/_meta/one', JSON.stringify({ ...record, status: 'draining' }))
  onRead = () => streams.get('records').resume()
  await client.delete('/services/late/one')
  expect([(await drain.exited).code, drain.stdout]).toEqual([0, 'one: draining\n'])
})

test('drain fails for an ambiguous, unknown or agentless instance, and times out if the agent does not react', async () => {
  const { client, elsewhere } = await machines()
  await using _ = client
  await client.set('/services/db/bare', '10.0.0.1:80')
  await client.set('/services/db/dead', '{"host":"10.0.0.2","port":80,"ttl":30}')
  for (const [words, code, said] of [
    ['db', 1, 'one of bare, dead'],
    ['db none', 4, 'no instance "none"'],
    ['db bare', 1, 'no agent of muster'],
    ['db dead --wait 200ms', 1, 'has not followed'],
  ] as const) {
    expect(await elsewhere('drain', ...words.split(' ')), words).toMatchObject({
      code,
      stderr: expect.stringContaining(said),
    })
  }
  expect((await client.get('/services/db/_drain')).node.nodes).toMatchObject([{ key: '/services/db/_drain/dead' }])
})

test("a failing check's reason is reported without its secrets, and discover counts and filters instances", async () => {
  const { client, start, here, elsewhere } = await machines()
  await using _ = client
  const address = `127.0.0.1:${await freePort()}`
  const check = `--check http://me:SECRET@${address}/health?key=SECRET#SECRET --check-header X-Key:SECRET`
  const agent = start(`register shop --prefix /p --subnet 127.0.0.0/8 --port 80 --tags eu ${check}`)
  const listed = () => client.discoverNow('shop', { prefix: '/p', healthyOnly: false })
  const [instance] = await eventually('the reason', () =>
    listed().then(({ instances }) => instances[0]?.reason !== undefined && instances),
  )
  expect(instance).toMatchObject({
    host: '127.0.0.1',
    check: `GET http://${address}/health`,
    reason: 'ECONNREFUSED',
  })
  const [status, record] = [await here('agent status'), JSON.stringify(await client.get('/p/shop/_meta'))]
  for (const text of [agent.stderr, status, record]) {
    expect(text).toContain('ECONNREFUSED')
    expect(text).not.toContain('SECRET')
  }
  expect(agent.stderr).toContain('write %23')

  await start('discover shpo --prefix /p --follow').untilOutput(/no service "shpo" below \/p yet/)
  await client.set('/p/team/api/a', '10.0.0.1:80')
  const discover = (...words: string[]) => elsewhere('discover', '--prefix', '/p', ...words)
  expect((await discover()).stdout.replace(/ +/g, ' ')).toBe(
    'SERVICE PASSING WARNING CRITICAL DRAINING\nshop 0 0 1 0\nteam/api 1 0 0 0\n',
  )
  expect(JSON.parse((await discover('--tag', 'eu', '-o', 'json')).stdout).services).toMatchObject([
    { name: 'shop', critical: 1 },
  ])
  expect(await discover('team/api', '--tag', 'eu')).toMatchObject({ code: 4, stderr: '' })
  expect(await discover('shop')).toMatchObject({ code: 4, stderr: expect.stringContaining('--all says why') })
  expect(await discover('shpo')).toMatchObject({
    code: 4,
    stderr: expect.stringContaining('no service "shpo" below /p'),
  })
})

test('a program that fails to start is never registered', async () => {
  const { client, start } = await machines()
  await using _ = client
  expect((await start('register ghost --prefix /ghosts --port 80 -- /no/such/program').exited).code).toBe(127)
  await expect(client.get('/ghosts')).rejects.toMatchObject({ code: 100 })
})
