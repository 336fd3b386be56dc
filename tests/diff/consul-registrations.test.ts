/** Sends the same registrations to Consul 1.7 and to a muster proxy, and compares statuses and catalogs after each step. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import { createServer as createTcpServer } from 'node:net'
import * as fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePort } from '../support/free-port.ts'
import { isInstalled } from '../support/installed.ts'
import { cases } from '../support/search.ts'
import { Life, startPair } from './consul-pair.ts'

const REGISTER = 'service/register'
/** It never runs out during a test. */
const LONG_TTL = { TTL: '1h' }

const instanceOf = ({ prefix }, more = {}) => ({ Name: prefix, Address: '127.0.0.1', Port: 8080, ...more })

async function listen(server, port = 0): Promise<number> {
  await once(server.listen(port, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return server.address().port
}

/** Each life gets a service name of its own. Reports every life that fails. */
async function runSideBySide(lives: Record<string, (life: Life) => Promise<void>>): Promise<void> {
  const pair = await startPair()
  const runs = Object.entries(lives).map(async ([name, run], at) => {
    await run(new Life(pair, `life${at}x`)).catch((error) => {
      error.message = `${name}: ${error.message}`
      throw error
    })
  })
  const errors = (await Promise.allSettled(runs)).flatMap(({ reason }) => reason ?? [])
  if (errors.length > 0) throw new AggregateError(errors)
}

const SAME_LIVES = {
  async 'an instance without checks registers, changes and leaves'(life) {
    const ID = `${life.prefix}-1`
    await life.put(REGISTER, instanceOf(life, { ID }))
    await life.put(REGISTER, instanceOf(life, { ID, Tags: ['v2', 'eu'], Meta: { team: 'shop', empty: '' } }))
    await life.put(REGISTER, instanceOf(life, { ID, Weights: { Passing: 7, Warning: 2 } }))
    await life.put(REGISTER, instanceOf(life, { ID, TaggedAddresses: { wan: { Address: '192.0.2.1', Port: 80 } } }))
    await life.put(REGISTER, instanceOf(life, { ID, Address: 'shop.example', Port: 9090 }))
    await life.put(REGISTER, instanceOf(life, { ID, Address: '2001:db8::1' }))
    await life.put(REGISTER, instanceOf(life, { ID, Name: `${life.prefix}-renamed` }))
    await life.put(`service/deregister/${ID}`)
  },

  async 'the id and the address may be left out'(life) {
    await life.put(REGISTER, { Name: life.prefix, Port: 8080 })
    expect(await life.step(`service/${life.prefix}`, undefined, 'GET')).toBe(200)
    await life.put(`service/deregister/${life.prefix}`)
  },

  async 'fields may be in lower case, null or unknown'(life) {
    const { prefix: name } = life
    const check = { ttl: '1h', status: 'warning', notes: 'n', deregister_critical_service_after: '1h' }
    await life.put(REGISTER, { name, id: name, address: '127.0.0.1', port: 1, tags: ['a'], meta: { K: 'v' }, check })
    const unset = { Tags: null, Meta: null, Weights: null, Check: null, Checks: null, EnableTagOverride: null }
    await life.put(REGISTER, instanceOf(life, { ID: `${name}-null`, ...unset }))
    await life.put(REGISTER, instanceOf(life, { ID: `${name}-empty`, Check: {}, Tags: [], Meta: {} }))
  },

  async 'ids, tags and metadata keep odd characters'(life) {
    for (const suffix of [':8080', ' a+b', '%41?#', '.é']) {
      const ID = life.prefix + suffix
      const labels = { Tags: ['a=b, c', 'Host(`é`)', 'Eu', 'eu'], Meta: { 'a-b_C': '<ü>\n"' } }
      await life.put(REGISTER, instanceOf(life, { ID, ...labels, Check: LONG_TTL }))
      await life.put(`check/pass/${encodeURIComponent(`service:${ID}`)}`)
      await life.put(`service/deregister/${encodeURIComponent(ID)}`)
    }
  },

  async 'heartbeats set the status and the note'(life) {
    const check = `service:${life.prefix}`
    await life.put(REGISTER, instanceOf(life, { Check: LONG_TTL }))
    await life.until('critical')
    for (const verb of ['pass', 'warn', 'fail']) await life.put(`check/${verb}/${check}?note=note+of+${verb}`)
    for (const Status of ['warning', 'critical', 'passing'])
      await life.put(`check/update/${check}`, { Status, Output: `note of ${Status}` })
    await life.put(`check/update/${check}`, { status: 'warning' })
    for (const body of [{ Status: 'fine' }, {}, '{', ''])
      expect(await life.step(`check/update/${check}`, body)).toBe(400)
  },

  async 'a TTL runs out, and a heartbeat brings the instance back'(life) {
    // A busy machine may miss the passing phase, so only the statuses of the requests are compared during it.
    const accepted = { consul: 200, muster: 200 }
    expect(await life.send(REGISTER, instanceOf(life, { Check: { TTL: '2s', Status: 'passing' } }))).toEqual(accepted)
    await life.until('critical')
    await expect
      .poll(async () => {
        await life.send(`check/pass/service:${life.prefix}`)
        return Object.values(await life.checks()).map(([{ Status }]) => Status)
      })
      .toEqual(['passing', 'passing'])
    await life.until('critical')
  },

  async 'an HTTP check follows the status of the response'(life) {
    let status = 200
    const Port = await listen(
      createServer(({ method, url, headers }, response) => {
        const isAsRegistered = method === 'POST' && url === '/health?deep' && headers['x-key'] === 'k'
        response.writeHead(isAsRegistered ? status : 400).end('the body')
      }),
    )
    const HTTP = `http://127.0.0.1:${Port}/health?deep`
    const Check = { HTTP, Method: 'POST', Header: { 'X-Key': ['k'] }, Interval: '1s' }
    await life.put(REGISTER, instanceOf(life, { Port, Check }))
    await life.until('passing')
    for (const [code, expected] of [
      [429, 'warning'],
      [503, 'critical'],
      [204, 'passing'],
      [404, 'critical'],
    ]) {
      status = code
      await life.until(expected)
    }
    expect(await life.step(`check/pass/service:${life.prefix}`)).toBe(500)
  },

  async 'a TCP check fails and recovers'(life) {
    const Port = await freePort()
    const server = createTcpServer((socket) => socket.destroy())
    await life.put(REGISTER, instanceOf(life, { Port, Check: { TCP: `127.0.0.1:${Port}`, Interval: '1s' } }))
    for (let round = 0; round < 2; round++) {
      await listen(server, Port)
      await life.until('passing')
      server.close()
      await life.until('critical')
    }
  },

  async 'a gRPC check fails and recovers'(life) {
    const [SERVING, NOT_SERVING] = [1, 2]
    let status = SERVING
    const server = createHttp2Server().on('stream', (stream) => {
      stream.on('error', () => {}).resume()
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
      stream.end(Buffer.from([0, 0, 0, 0, 2, 8, status]))
    })
    const Port = await listen(server)
    await life.put(REGISTER, instanceOf(life, { Port, Check: { GRPC: `127.0.0.1:${Port}`, Interval: '1s' } }))
    await life.until('passing')
    status = NOT_SERVING
    await life.until('critical')
    status = SERVING
    await life.until('passing')
  },

  async 'the worst of several checks counts'(life) {
    const { prefix } = life
    const port = await listen(createTcpServer((socket) => socket.destroy()))
    const named = { ...LONG_TTL, CheckID: `${prefix}-beat`, Name: 'beat', Notes: 'from the main loop' }
    const Checks = [{ TCP: `127.0.0.1:${port}`, Interval: '1s' }, named]
    await life.put(REGISTER, instanceOf(life, { Check: LONG_TTL, Checks }))
    await life.until('critical', 'critical', 'passing')
    await life.put(`check/pass/service:${prefix}:1`)
    await life.put(`check/warn/${prefix}-beat`)
    await life.put(`check/pass/${prefix}-beat`)
    await life.until('passing', 'passing', 'passing')
    await life.put(`check/fail/service:${prefix}:1`)
    await life.put(`service/deregister/${prefix}`)
  },

  async 'a second registration keeps the status'(life) {
    await life.put(REGISTER, instanceOf(life, { Check: LONG_TTL }))
    await life.put(`check/pass/service:${life.prefix}`)
    await life.put(REGISTER, instanceOf(life, { Check: LONG_TTL, Tags: ['new'] }))
    await life.until('passing')
  },

  async 'maintenance hides an instance until it ends or the instance leaves'(life) {
    const maintenance = `service/maintenance/${life.prefix}`
    const body = instanceOf(life, { Check: { ...LONG_TTL, Status: 'passing' } })
    await life.put(REGISTER, body)
    await life.put(`${maintenance}?enable=false`)
    await life.put(`${maintenance}?enable=true&reason=new+disk`)
    await life.put(`check/warn/service:${life.prefix}`)
    await life.put(REGISTER, body)
    await life.put(`${maintenance}?enable=False`)
    await life.put(`${maintenance}?enable=True`)
    for (const query of ['', '?enable=', '?enable=maybe']) expect(await life.step(maintenance + query)).toBe(400)
    await life.put(`service/deregister/${life.prefix}`)
    await life.put(REGISTER, body)
    await life.until('passing')
  },

  async 'unknown ids and wrong methods change nothing'(life) {
    await life.put(REGISTER, instanceOf(life))
    await life.put('service/deregister/unknown')
    for (const verb of ['pass', 'warn', 'fail']) expect(await life.step(`check/${verb}/unknown`)).toBe(500)
    expect(await life.step('check/update/unknown', { Status: 'passing' })).toBe(500)
    expect(await life.step('service/maintenance/unknown?enable=true')).toBe(404)
    expect(await life.step('service/unknown', undefined, 'GET')).toBe(404)
    for (const target of [REGISTER, `service/deregister/${life.prefix}`, 'check/pass/unknown'])
      expect(await life.step(target, undefined, 'GET')).toBe(405)
    for (const target of ['services', 'checks']) expect(await life.step(target)).toBe(405)
  },

  async 'a bad body leaves the old registration as it is'(life) {
    await life.put(REGISTER, instanceOf(life, { Tags: ['old'] }))
    const tcp = `127.0.0.1:${await freePort()}`
    const badFields = [
      { Name: '' },
      { Name: 5 },
      { Port: '8080' },
      { Port: 1.5 },
      { Tags: 'a' },
      { Tags: [1] },
      { Meta: { a: 1 } },
      { Address: '0.0.0.0' },
      { Address: '::' },
      { Weights: { Passing: -1 } },
      { Checks: LONG_TTL },
      { Check: { TTL: 'soon' } },
      { Check: { TTL: '10' } },
      { Check: { ...LONG_TTL, Status: 'fine' } },
      { Check: { TCP: tcp } },
      { Check: { TCP: tcp, Interval: '1s', ...LONG_TTL } },
      { Check: { Name: 'no kind' } },
    ]
    for (const body of ['', '{', '[]', 'null', ...badFields.map((fields) => instanceOf(life, fields))]) {
      expect.soft(await life.send(REGISTER, body), JSON.stringify(body)).toEqual({ consul: 400, muster: 400 })
    }
    await life.compare()
  },
}

/** Tolerated differences in what a request does. COMPATIBILITY.md lists each of them under "Consul's registrations". */
const DIFFERENT_LIVES = {
  async 'only Consul accepts these registrations'(life) {
    const ownPort = await freePort()
    for (const fields of [
      { Port: undefined },
      { ID: `${life.prefix}/a` },
      { Address: 'shop.example', Check: { TCP: `127.0.0.1:${ownPort}`, Interval: '1s' } },
      { Check: { AliasService: 'other' } },
      { Connect: { Native: true } },
    ]) {
      const statuses = await life.send(REGISTER, instanceOf(life, fields))
      expect.soft(statuses, JSON.stringify(fields)).toEqual({ consul: 200, muster: 400 })
    }
  },

  async 'Consul refuses a script check with another status'(life) {
    const body = instanceOf(life, { Check: { Args: ['true'], Interval: '1s' } })
    expect(await life.send(REGISTER, body)).toEqual({ consul: 500, muster: 400 })
  },

  async 'a check cannot be registered by itself'(life) {
    await life.put(REGISTER, instanceOf(life))
    const body = { Name: life.prefix, ServiceID: life.prefix, ...LONG_TTL }
    expect(await life.send('check/register', body)).toEqual({ consul: 200, muster: 501 })
  },

  async 'a new registration replaces all checks'(life) {
    await life.put(REGISTER, instanceOf(life, { Check: LONG_TTL }))
    await life.send(REGISTER, instanceOf(life))
    expect(await life.checks()).toMatchObject({ consul: [{ Type: 'ttl' }], muster: [] })
    await life.put(`${REGISTER}?replace-existing-checks=true`, instanceOf(life))
  },

  async 'the checks start anew at a new address'(life) {
    await life.put(REGISTER, instanceOf(life, { Check: LONG_TTL }))
    await life.put(`check/pass/service:${life.prefix}`)
    await life.send(REGISTER, instanceOf(life, { Check: LONG_TTL, Port: 9090 }))
    expect(await life.checks()).toMatchObject({ consul: [{ Status: 'passing' }], muster: [{ Status: 'critical' }] })
  },

  async 'maintenance outlasts `replace-existing-checks`'(life) {
    await life.put(REGISTER, instanceOf(life))
    await life.put(`service/maintenance/${life.prefix}?enable=true`)
    await life.send(`${REGISTER}?replace-existing-checks=true`, instanceOf(life))
    expect(await life.checks()).toMatchObject({ consul: [], muster: [{ Type: 'maintenance' }] })
  },

  async 'a new registration drops the note of the last heartbeat'(life) {
    await life.put(REGISTER, instanceOf(life, { Check: LONG_TTL }))
    await life.put(`check/pass/service:${life.prefix}?note=note`)
    await life.send(REGISTER, instanceOf(life, { Check: LONG_TTL }))
    const muster = [{ Output: expect.not.stringContaining('note') }]
    expect(await life.checks()).toMatchObject({ consul: [{ Output: 'note' }], muster })
  },

  async 'the last reason for maintenance counts'(life) {
    await life.put(REGISTER, instanceOf(life))
    await life.put(`service/maintenance/${life.prefix}?enable=true&reason=first`)
    await life.send(`service/maintenance/${life.prefix}?enable=true&reason=last`)
    expect(await life.checks()).toMatchObject({ consul: [{ Notes: 'first' }], muster: [{ Notes: 'last' }] })
  },

  async 'a redirect counts as passing'(life) {
    const Port = await listen(
      createServer(({ url }, response) => response.writeHead(url === '/' ? 302 : 429, { location: '/busy' }).end()),
    )
    await life.send(REGISTER, instanceOf(life, { Port, Check: { HTTP: `http://127.0.0.1:${Port}/`, Interval: '1s' } }))
    await expect
      .poll(() => life.checks())
      .toMatchObject({ consul: [{ Status: 'warning' }], muster: [{ Status: 'passing' }] })
  },
}

const STATUS = fc.constantFrom('passing', 'warning', 'critical')

/** Requests as `[target, body]`, for two ids and two services. Only TTL checks occur, so no step has to wait for a probe. */
function randomSteps(prefix: string) {
  const id = fc.constantFrom(`${prefix}-1`, `${prefix}-1`, `${prefix}:2`)
  const ttlCheck = fc.record(
    { TTL: fc.constant('1h'), Status: STATUS, Notes: fc.constant('n') },
    { requiredKeys: ['TTL'] },
  )
  const service = fc.record(
    {
      ID: id,
      Name: fc.constantFrom(prefix, prefix, `${prefix}-other`),
      Tags: fc.shuffledSubarray(['eu', 'v2', 'a=b']),
      Meta: fc.dictionary(fc.constantFrom('team', 'Zone'), fc.constantFrom('', 'ü')),
      Weights: fc.record({ Passing: fc.integer({ min: 2, max: 1000 }), Warning: fc.nat(5) }),
      TaggedAddresses: fc.constant({ wan: { Address: '192.0.2.1', Port: 80 } }),
      Checks: fc.array(ttlCheck, { maxLength: 2 }),
    },
    { requiredKeys: ['ID', 'Name', 'Checks'] },
  )
  const checkId = fc.tuple(id, fc.constantFrom('', '', ':1', ':2')).map(([ID, suffix]) => `service:${ID}${suffix}`)
  // An id keeps its address, because a new address resets the checks only in muster.
  const addressOf = ({ ID }) => (ID.endsWith('1') ? { Address: '127.0.0.1', Port: 8080 } : { Port: 9090 })
  const register = service.map((body) => [`${REGISTER}?replace-existing-checks=true`, { ...body, ...addressOf(body) }])
  const heartbeat = fc
    .tuple(fc.constantFrom('pass', 'pass', 'warn', 'fail'), checkId)
    .map(([verb, check]) => [`check/${verb}/${check}`])
  const update = fc.tuple(checkId, STATUS).map(([check, Status]) => [`check/update/${check}`, { Status }])
  const maintenance = fc
    .tuple(id, fc.constantFrom('true&reason=disk', 'true&reason=disk', 'false'))
    .map(([ID, enable]) => [`service/maintenance/${ID}?enable=${enable}`])
  const deregister = id.map((ID) => [`service/deregister/${ID}`])
  const step = fc.oneof(register, register, heartbeat, heartbeat, heartbeat, update, maintenance, deregister)
  // Most requests for an unknown id would only test the same refusal.
  return fc
    .tuple(register, register, fc.array(step, { minLength: 20, maxLength: 30 }))
    .map(([a, b, rest]) => [a, b, ...rest])
}

describe.skipIf(!isInstalled('consul'))('registrations at a proxy and at the real Consul (skipped without it)', () => {
  test('the same lives give the same statuses and catalogs', () => runSideBySide(SAME_LIVES))

  test('the documented differences hold', () => runSideBySide(DIFFERENT_LIVES))

  test('random lives give the same statuses and catalogs', async () => {
    const pair = await startPair()
    await fc.assert(
      fc.asyncProperty(randomSteps('shop'), async (steps) => {
        const life = new Life(pair, 'shop')
        for (const [target, body] of steps) {
          // Only in Consul would `replace-existing-checks` end a maintenance.
          if (target.startsWith(REGISTER)) await life.send(`service/maintenance/${body.ID}?enable=false`)
          await life.step(target, body)
        }
        for (const id of ['shop-1', 'shop:2']) await life.put(`service/deregister/${id}`)
      }),
      // Each failing attempt waits for its deadline, so shrinking would take too long.
      { numRuns: cases(25), endOnFailure: true },
    )
  })
})
