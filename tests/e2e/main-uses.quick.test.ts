/** One real run of each main use, against three members. `api/walkthrough.quick.test.ts` has the run with curl. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startMuster } from '../support/agent-process.ts'
import { clusterOfFile } from '../support/cluster.ts'
import { quoted } from '../support/commands.ts'
import { startRunRig } from '../support/run-rig.ts'
import { scratchDir } from '../support/scratch.ts'

const cluster = clusterOfFile({ members: 3 })
const start = (...args: string[]) => startMuster(cluster().folder, cluster().urls, args)
const write = (key: string, value: string, url = cluster().urls[0]) => cluster().client.put(url, key, { value })
const read = async (key: string, url = cluster().urls[0]) => (await cluster().client.get(url, key)).body?.node?.value

test('a sidecar lists its service while it runs, and removes it on SIGTERM', async () => {
  const sidecar = start('register', 'web', '--id', 'a', '--host', '10.0.0.5', '--port', '80')
  await expect.poll(() => read('/services/web/a')).toBe('10.0.0.5:80')
  sidecar.kill('SIGTERM')
  expect((await sidecar.exited).code).toBe(0)
  await expect.poll(() => read('/services/web/a')).toBeUndefined()
})

test('a changed key rewrites the config file and runs the reload command', async () => {
  const folder = await scratchDir()
  const dest = join(folder, 'app.conf')
  const reloaded = join(folder, 'reloaded')
  for (const name of ['conf.d', 'templates']) await mkdir(join(folder, name))
  await writeFile(join(folder, 'templates/app'), 'colour={{getv "/app/colour"}}')
  await writeFile(
    join(folder, 'conf.d/app.toml'),
    `[template]\nsrc = "app"\ndest = "${dest}"\nkeys = ["/app"]\nreload_cmd = "cp ${quoted(dest, reloaded)}"\n`,
  )
  const reloadedText = () => readFile(reloaded, 'utf8').catch(() => '')
  await write('/app/colour', 'red')
  start('render', '--confdir', folder, '--wait', '10ms')
  await expect.poll(reloadedText).toBe('colour=red')
  await write('/app/colour', 'blue')
  await expect.poll(reloadedText).toBe('colour=blue')
})

test('muster run lists its program once it is healthy, and restarts it with a changed setting', async () => {
  const rig = await startRunRig(cluster(), 'shop')
  const program = await rig.copy()
  await rig.passing(1)
  await rig.set('two')
  await rig.saw(program, 'start one unlisted, TERM unlisted, start two unlisted')
  await rig.passing(1)
})

test('after the leader is killed, the others keep its writes and accept new ones, and it catches up', async () => {
  const leader = await cluster().leader()
  const [survivor] = await cluster().followers()
  expect((await write('/before', 'kept', leader.url)).status).toBe(201)
  await leader.kill()
  await expect.poll(async () => (await write('/after', 'new', survivor.url)).status).toBeLessThan(300)
  expect(await read('/before', survivor.url)).toBe('kept')
  await leader.start()
  await expect.poll(() => read('/after', leader.url)).toBe('new')
})
