/** Tests that the files of one program change together: all are written, checked, and reloaded once, or all are rolled back. */
import { readFile, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { sets } from '../../support/changes-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { type RenderRig, startRenderRig } from '../../support/render-rig.ts'

/** Two files of keys that lie apart. Their reload notes what it sees, and fails if they differ or say "bad". */
async function startPair(more = '') {
  const rig = await startRenderRig()
  await rig.client.txn({ changes: sets({ '/cert': '1', '/key': '1' }) })
  const reload = `reload_cmd = 'cd ${rig.folder}; echo $(cat cert)/$(cat key) >>reloads; cmp -s cert key && ! grep -q bad cert'`
  for (const name of ['cert', 'key'])
    await rig.template(
      name,
      `{{getv "/${name}"}}`,
      `keys = ["/${name}"]\n${reload}\n${more.replace('FOLDER', rig.folder)}`,
    )
  const reloads = async (): Promise<string[]> => (await rig.read('reloads'))?.trim().split('\n') ?? []
  const reloaded = (seen: string) =>
    eventually(`a reload with ${seen}`, async () => (await reloads()).at(-1) === seen && isIdle(rig))
  return {
    rig,
    reload,
    reloads,
    reloaded,
    both: (value: string) => rig.client.txn({ changes: sets({ '/cert': value, '/key': value }) }),
  }
}

const isIdle = ({ agent }: RenderRig): boolean => agent.jobs.every(({ state }) => !state.isReloadPending)
const errorsOf = ({ agent }: RenderRig) => agent.jobs.map(({ state }) => state.error?.code)

test('two related files share one check and one reload, which never see a mixed pair', async () => {
  const { rig, reloads, reloaded, both } = await startPair(
    `check_cmd = 'cd FOLDER; echo >>checks; cmp cert key'\nwait = "0s:0s"`,
  )
  rig.follow()
  await reloaded('1/1')
  await both('2')
  await reloaded('2/2')
  expect([await reloads(), await rig.read('checks')]).toEqual([['1/1', '2/2'], '\n\n'])
  for (let value = 3; value <= 100; value++) await both(`${value}`)
  await reloaded('100/100')
  expect((await reloads()).filter((seen) => !/^(\d+)\/\1$/.test(seen))).toEqual([])
  expect(rig.agent.jobs.map(({ state }) => state.failures)).toEqual([0, 0])
})

test('--onetime also reloads related files once, after both are written', async () => {
  const { rig, reloads, both } = await startPair()
  expect(await rig.agent.renderOnce(rig.over.signal)).toBe(true)
  await both('2')
  expect(await rig.agent.renderOnce(rig.over.signal)).toBe(true)
  expect(await reloads()).toEqual(['1/1', '2/2'])
})

test('when the reload fails, all related files are rolled back and the reload runs again', async () => {
  const { rig, reloads, both } = await startPair()
  await rig.agent.renderOnce(rig.over.signal)
  await both('bad')
  expect(await rig.agent.renderOnce(rig.over.signal)).toBe(false)
  expect([await reloads(), await rig.read('cert'), await rig.read('key')]).toEqual([
    ['1/1', 'bad/bad', '1/1'],
    '1',
    '1',
  ])
  expect(errorsOf(rig)).toEqual(['MUSTER_RENDER_RELOAD', 'MUSTER_RENDER_RELOAD'])
})

test('two related files whose keys are written separately are installed once both keys are set', async () => {
  const { rig, reloaded } = await startPair()
  rig.follow()
  await reloaded('1/1')
  await rig.client.set('/cert', '2')
  await eventually('the failure', () => errorsOf(rig)[0] !== undefined)
  await rig.client.set('/key', '2')
  await reloaded('2/2')
})

test('a file that fails to render blocks related files for the same change, but not for later changes', async () => {
  const { rig, reload, reloaded, both } = await startPair()
  await rig.client.set('/site/name', 'a')
  await rig.template('site', '{{getv "/site/name"}}', `keys = ["/site"]\n${reload}`)
  rig.follow()
  await reloaded('1/1')
  await rig.client.txn({ changes: [...sets({ '/cert': '2', '/key': '2' }), { action: 'delete', key: '/site/name' }] })
  await eventually('the failure', () => errorsOf(rig).every((code) => code !== undefined))
  expect([await rig.read('cert'), rig.agent.jobs[0]?.state.error?.message]).toEqual([
    '1',
    expect.stringContaining('it belongs with site.toml'),
  ])
  await both('3')
  await reloaded('3/3')
})

test("a file that never rendered does not block related files, nor does another program's failed reload", async () => {
  const { rig, reload, both } = await startPair()
  await rig.template('broken', '{{getv "/none"}}', `keys = ["/cert"]\n${reload}`)
  await rig.template('other', '{{getv "/cert"}}', 'keys = ["/cert"]\nreload_cmd = "false"')
  rig.follow()
  await eventually('the first files', async () => (await rig.read('key')) === '1')
  await both('2')
  await eventually('both files', async () => (await rig.read('cert')) === '2' && (await rig.read('key')) === '2')
})

test("a file without its own reload is installed before another file's reload runs", async () => {
  const { rig, reloads, both } = await startPair()
  await rig.template('key', '{{getv "/key"}}', 'keys = ["/key"]')
  rig.follow()
  for (const value of ['1', '2', '3']) {
    if (value !== '1') await both(value)
    await eventually('the reload', async () => (await reloads()).length >= Number(value))
  }
  expect(await reloads()).toEqual(['1/1', '2/2', '3/3'])
})

test('the destination directory is created only with create_dest_dirs', async () => {
  const rig = await startRenderRig()
  for (const [name, more] of [
    ['a', 'create_dest_dirs = true'],
    ['b', ''],
  ] as const) {
    await rig.template(name, 'text', more)
    const toml = rig.path(`conf.d/${name}.toml`)
    await writeFile(toml, (await readFile(toml, 'utf8')).replace(rig.path(name), rig.path(`new-${name}/deep/file`)))
  }
  await rig.agent.renderOnce(rig.over.signal)
  expect([await rig.read('new-a/deep/file'), errorsOf(rig)]).toEqual(['text', [undefined, 'MUSTER_RENDER_WRITE']])
})

test('toJSON and toYAML keep string values as strings', async () => {
  const rig = await startRenderRig()
  const app = { zip: '01234', on: 'no', db: { motd: 'a "b"\nc: d', port: '5432' } }
  await rig.client.txn({
    changes: sets({ '/app/zip': app.zip, '/app/on': app.on, '/app/db/motd': app.db.motd, '/app/db/port': app.db.port }),
  })
  await rig.template('json', '{{tree "/app" | toJSON}}', 'keys = ["/app"]')
  await rig.template(
    'yaml',
    '{{tree "/app" | toYAML}}\none: {{getv "/app/db/motd" | toYAML}}\nnumber: {{toJSON 1}}',
    'keys = ["/app"]',
  )
  await rig.agent.renderOnce(rig.over.signal)
  expect(JSON.parse((await rig.read('json')) ?? '')).toEqual(app)
  expect(parse((await rig.read('yaml')) ?? '', { version: '1.1' })).toEqual({ ...app, one: app.db.motd, number: 1 })
})
