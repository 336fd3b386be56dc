/** Tests `muster run` and the registration of external services, from the point of view of the program and the operator. */
import { expect, test } from 'vitest'
import { register } from '../../../src/agents/register/register.ts'
import { clusterOfFile } from '../../support/cluster.ts'
import { freePort } from '../../support/free-port.ts'
import { startRunRig } from '../../support/run-rig.ts'

const cluster = clusterOfFile({ members: 1 })

test('a program is out of the catalog while it starts or stops, recovers from a bad change, and gets one TERM on Ctrl-C', async () => {
  const rig = await startRunRig(cluster(), 'shop')
  const copy = await rig.copy()
  await rig.passing(1)
  await rig.set('fatal')
  const life = 'start one unlisted, TERM unlisted, start fatal unlisted, start one unlisted'
  await rig.saw(copy, life)
  await rig.passing(1)
  expect(copy.stderr).toContain('there will be a gap')
  copy.kill('SIGINT')
  expect((await copy.exited).code).toBe(0)
  await rig.saw(copy, `${life}, TERM unlisted`)
  expect(await rig.instances()).toEqual([])
})

test("a worker does not get the port of Kubernetes' Service as its own, but does get that of an outer agent", async () => {
  const rig = await startRunRig(cluster(), 'linked')
  const worker = `muster run linked --no-group -- sh -c 'echo "port=$MUSTER_SERVICE_PORT."'`
  expect(await rig.run(`MUSTER_SERVICE_PORT=2379 ${worker}`)).toContain('port=.')
  const port = await freePort()
  const outer = `MUSTER_SERVICE_PORT=2379 muster register outer --host 127.0.0.1 --port ${port} --`
  expect(await rig.run(`${outer} ${worker}`)).toContain(`port=${port}.`)
})

test('a crashed instance stays in the catalog as critical, with its exit status, until it is deregistered', async () => {
  const rig = await startRunRig(cluster(), 'crashing')
  const copy = await rig.copy('--id a')
  await rig.passing(1)
  await expect(fetch(`http://127.0.0.1:${copy.port}/crash`)).rejects.toThrow()
  expect((await copy.exited).code).toBe(7)
  expect(copy.stderr).not.toContain('deregistered')
  expect(await rig.instances()).toMatchObject([{ status: 'critical', reason: 'the program exited with status 7' }])
  expect((await rig.client.get('/services/crashing/_meta/a')).node.ttl).toBeGreaterThan(30)
  expect(await rig.run('muster deregister crashing')).toBe('a: removed\n')
  expect(await rig.instances()).toEqual([])
})

test('concurrent registrations of several hosts from one machine all succeed, and exactly one gets the default id', async () => {
  const { client, instances } = await startRunRig(cluster(), 'db')
  const hosts = ['10.0.0.7', '10.0.0.8', '10.0.0.9']
  const all = await Promise.all(hosts.map((host) => register(client, { name: 'db', port: 5432, host })))
  expect((await instances()).map(({ host }) => host).sort()).toEqual(hosts)
  expect(all.filter(({ status }) => status.id.endsWith(':db:5432'))).toHaveLength(1)
  await all[1].drain()
  expect((await instances()).filter(({ status }) => status === 'draining')).toMatchObject([{ host: hosts[1] }])
  for (const one of all) await one.close()
  expect(await instances()).toEqual([])
})

test("an instance at the machine's own address takes the default id, and the previous holder gets a new id", async () => {
  const { client, instances } = await startRunRig(cluster(), 'cloned')
  const first = await register(client, { name: 'cloned', port: 80, host: '192.0.2.77' })
  const { id } = (await register(client, { name: 'cloned', port: 80 })).status
  first.resync()
  await expect.poll(instances).toMatchObject([{ id }, { id: `${id}:192.0.2.77`, host: '192.0.2.77' }])
})

test('a permanent registration has no TTL, and leaves no key when it is removed', async () => {
  const { run, client } = await startRunRig(cluster(), 'managed')
  const layout = '--layout registrator,skydns2'
  const everything = async () => (await client.request('GET', '/muster/v1/export')).text
  const id = 'db.example.com:managed:5432'
  expect(await run(`muster register managed --port 5432 --host db.example.com --permanent ${layout}`)).toBe(
    `${id}: registered\n`,
  )
  expect((await client.get(`/services/managed/${id}`)).node).not.toHaveProperty('ttl')
  expect(await everything()).toMatch(/skydns.*db\.example\.com/)
  await run(`muster deregister managed db.example.com:5432 ${layout}`)
  expect(await everything()).not.toContain('db.example.com')
})
