/** Tests Export and Import on the Keys page, and that the console and the commands read each other's files. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { logIn, openConsole } from '../support/browser.ts'
import { NODE } from '../support/child.ts'
import { clusterOfFile } from '../support/cluster.ts'
import { MUSTER } from '../support/commands.ts'
import { isEtcdInstalled } from '../support/etcd.ts'
import { scratchDir, startChild } from '../support/scratch.ts'
import { ended, muster, startSource } from '../support/transfer-command.ts'
import {
  beforeRequest,
  chooseFile,
  confirmDelete,
  exportText,
  press,
  startImport,
  startMove,
  storeAt,
} from './keys-rig.ts'
import { startWithUsers } from './users-rig.ts'

const cluster = clusterOfFile({ members: 1 })
const url = () => cluster().urls[0] ?? ''
const store = () => storeAt(url())
const openKey = (key: string) => openConsole(url(), `#/keys${key}`)

/** Writes every kind of node. @returns What `read` gives for them. */
async function writeShop({ put, read }: ReturnType<typeof storeAt>, top: string) {
  await put(top, { dir: 'true', ttl: '36000' })
  await put(`${top}/leases`, { dir: 'true', ttl: '7200' })
  await put(`${top}/leases/a`, { value: 'one' })
  await put(`${top}/empty`, { dir: 'true', ttl: '10800' })
  await put(`${top}/deep/constructor`, { value: 'zwölf "quoted"\r\nlines', ttl: '3600' })
  await put(`${top}/blank`, { value: '' })
  return read(top)
}

function movedTo(to: string, from: string, nodes: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(nodes).map(([key, value]) => [key.replace(from, to), value]))
}

test('a directory that is exported, deleted and imported returns to its path with its TTLs', async () => {
  const before = await writeShop(store(), '/config/shop')
  await store().put('/config/shop/_hidden', { value: 'h' })
  const page = await openKey('/config/shop')
  const file = await exportText(page)
  await page.getByText('Exported 4 keys and 3 directories (1 hidden).', { exact: true }).waitFor()
  await confirmDelete(page, 'shop')
  await press(page, 'Delete')
  await page.getByText('0 entries').waitFor()

  const dialog = await startImport(page, file)
  const paths = dialog.getByRole('list', { name: 'Paths to import' })
  await paths.getByText(/^\/config\/shop\/leases\/ TTL 7,[12]\d\d s$/).waitFor()
  expect(await store().read('/config')).toEqual({ '/config': 'dir' })
  await press(dialog, 'Import 4 keys')
  await dialog.getByText('Wrote 4 keys').waitFor()
  expect(await store().read('/config')).toEqual({ '/config': 'dir', ...before })
  expect(await store().read('/config/shop/_hidden')).toEqual({ '/config/shop/_hidden': 'h' })
  await press(dialog, 'Close')

  await startImport(page, file)
  await dialog.getByLabel('Import into').fill('/staging/..')
  await dialog.getByText('Names cannot be “.” or “..”.').waitFor()
  await dialog.getByLabel('Import into').fill('/staging/shop2')
  await paths.getByText('/staging/shop2/blank').waitFor()
  await press(dialog, 'Import 4 keys')
  await dialog.getByText('Wrote 4 keys').waitFor()
  expect(await store().read('/staging/shop2')).toEqual(movedTo('/staging/shop2', '/config/shop', before))
})

test('muster import reads a file of the console, and the console reads one of muster export', async () => {
  const before = await writeShop(store(), '/both')
  const page = await openKey('/both')
  const file = join(await scratchDir(), 'both.jsonl')
  await writeFile(file, await exportText(page))
  const exported = await ended(muster('export', '--endpoints', url(), '--prefix', '/both'))
  const headerOf = ({ takenAt, founding, ...rest }: Record<string, unknown>) => rest
  const [ofConsole, ofCommand] = [await exportText(page), exported.stdout].map((text) =>
    headerOf(JSON.parse(text.split('\n')[0] ?? '')),
  )
  expect(ofConsole).toEqual(ofCommand)
  await store().remove('/both')
  expect(await ended(muster('import', file, '--to', url()))).toMatchObject({ code: 0 })
  expect(await store().read('/both')).toEqual(before)

  await store().remove('/both')
  const root = await openKey('/')
  await press(await startImport(root, exported.stdout), 'Import 3 keys')
  await root.getByText('Wrote 3 keys').waitFor()
  expect(await store().read('/both')).toEqual(before)
})

test('an empty directory is exported and imported', async () => {
  await store().put('/hollow/dir', { dir: 'true' })
  const page = await openKey('/hollow/dir')
  const file = await exportText(page)
  await confirmDelete(page, 'dir')
  await press(page, 'Delete')
  await page.waitForURL(/hollow$/)
  await press(await startImport(page, file), 'Import')
  await page.getByText('Wrote 0 keys and 1 directory.').waitFor()
  expect(await store().read('/hollow')).toEqual({ '/hollow': 'dir', '/hollow/dir': 'dir' })
})

test('a file of release 1.3.0 goes into the open directory, whose TTL stays', async () => {
  await store().put('/old', { dir: 'true', ttl: '7200' })
  const page = await openKey('/old')
  const content = { muster: 'export', 'deep/b': { value: 'two', ttl: 3600 }, 'empty/': null }
  const dialog = await startImport(page, `${JSON.stringify(content, undefined, 2)}\n`)
  await dialog.getByText('This file does not name its directory').waitFor()
  await dialog.getByLabel('Replace values that differ').check()
  await press(dialog, 'Import 2 keys')
  await dialog.getByText('Wrote 2 keys and 1 directory.').waitFor()
  expect(await store().read('/old')).toEqual({
    '/old': 'dir for 2 h',
    '/old/muster': 'export',
    '/old/deep': 'dir',
    '/old/deep/b': 'two for 1 h',
    '/old/empty': 'dir',
  })
})

test('only Replace overwrites values and TTLs, and a key that meets a directory is named and kept', async () => {
  const { put, read, remove } = store()
  for (const name of ['same', 'value', 'gains', 'was-key', 'was-dir/a', 'dir/a'])
    await put(`/mix/${name}`, { value: 'file' })
  for (const name of ['loses', 'longer', 'same-ttl']) await put(`/mix/${name}`, { value: 'file', ttl: '3600' })
  const page = await openKey('/mix')
  const [file, before] = [await exportText(page), await read('/mix')]
  await put('/mix/value', { value: 'mine' })
  await put('/mix/loses', { value: 'file' })
  for (const name of ['gains', 'longer']) await put(`/mix/${name}`, { value: 'file', ttl: '7200' })
  await put('/mix/dir', { dir: 'true', prevExist: 'true', ttl: '7200' })
  for (const name of ['was-key', 'was-dir']) await remove(`/mix/${name}`)
  for (const name of ['was-key/a', 'was-dir']) await put(`/mix/${name}`, { value: 'mine' })
  const changed = await read('/mix')

  const dialog = await startImport(page, file)
  const listed = (name: string) => dialog.getByRole('list', { name }).getByRole('link').allTextContents()
  await press(dialog, 'Import 9 keys')
  await dialog.getByText('Wrote 0 keys. 3 keys had that value and TTL already.').waitFor()
  expect(await listed('differs')).toEqual(['/mix/dir', '/mix/gains', '/mix/longer', '/mix/loses', '/mix/value'])
  expect(await read('/mix')).toEqual(changed)
  await press(dialog, 'Close')

  await startImport(page, file)
  await dialog.getByLabel('Replace values that differ').check()
  // The first transaction fails, and is planned again.
  await beforeRequest(page, 'POST', /\/v1\/txn/, () => put('/mix/value', { value: 'newer' }))
  await press(dialog, 'Import 9 keys')
  await dialog.getByText('Wrote 4 keys and 1 directory. 3 keys had that value and TTL already.').waitFor()
  expect(await listed('a key and a directory')).toEqual(['/mix/was-dir', '/mix/was-dir/a', '/mix/was-key'])
  const inTheWay = {
    '/mix/was-key': 'dir',
    '/mix/was-key/a': 'mine',
    '/mix/was-dir': 'mine',
    '/mix/was-dir/a': undefined,
  }
  expect(await read('/mix')).toEqual({ ...before, ...inTheWay })
})

test('TTLs count down from the export, and the preview says how many entries have expired', async () => {
  await writeShop(store(), '/aged')
  const page = await openKey('/aged')
  const file = await exportText(page)
  await page.clock.setFixedTime(Date.now() + 2.2 * 3600_000)
  const dialog = await startImport(page, file)
  await dialog.getByText('3 entries have expired since the export.').waitFor()
  await dialog.getByLabel('Import into').fill('/later')
  await press(dialog, 'Import 1 key')
  await dialog.getByText('Wrote 1 key').waitFor()
  expect(await store().read('/later')).toEqual({
    '/later': 'dir for 8 h',
    '/later/blank': '',
    '/later/deep': 'dir',
    '/later/empty': 'dir for 1 h',
  })
})

test('a file that was saved on Windows gives the same paths, and a damaged one is refused with the cause', async () => {
  await store().put('/saved/zwölf', { value: 'ä' })
  const page = await openKey('/saved')
  const [file, old] = [await exportText(page), '{\n  "zwölf": "ä"\n}\n']
  await press(page, 'Import…')
  const dialog = page.getByRole('dialog')
  const expectRefusal = async (content: string | Buffer, cause: string): Promise<void> => {
    await chooseFile(page, content)
    await dialog.getByRole('alert').getByText(cause).waitFor()
    expect(await dialog.getByRole('button', { name: 'Import' }).isDisabled()).toBe(true)
  }
  for (const text of [file, old]) {
    const windows = `\ufeff${text.replaceAll('\n', '\r\n')}\r\n`
    for (const content of [windows, Buffer.from(windows, 'utf16le'), Buffer.from(windows, 'utf16le').swap16()]) {
      await expectRefusal(Buffer.from(text, 'latin1'), 'is not UTF-8; save it as UTF-8')
      await chooseFile(page, content)
      await dialog.getByRole('listitem').getByText('/saved/zwölf').waitFor()
    }
  }
  await expectRefusal(file.slice(0, file.indexOf('\n')), 'its last line is missing')
  await expectRefusal(file.slice(0, -9), 'truncated: line 4 is not JSON')
  await expectRefusal(file.replace('ä', 'o'), 'the nodes are not those that were written')
  await expectRefusal(file.replace('"version":1', '"version":2'), 'the file has format 2')
  await expectRefusal(old.slice(0, -3), 'is damaged or truncated')
  await expectRefusal('', 'it is empty')
  await expectRefusal('port: 80\n', 'use muster apply')
  await expectRefusal('{"a": 5}', 'The value of “a” in the file must be a string.')
  await expectRefusal('{"../a": "5"}', '“../a” in the file cannot be a key.')
  await expectRefusal(Buffer.alloc(0x100, 0), 'holds bytes that are zero')
  await page.evaluate("Object.defineProperty(File.prototype, 'size', { value: 2 ** 27 + 1 })")
  await expectRefusal(file, 'up to 128 MB')
})

test.skipIf(!isEtcdInstalled())(
  'exports, deletes, imports and moves on a real etcd, and keeps its hidden keys',
  async () => {
    const etcd = await startSource()
    const { put, read } = storeAt(etcd.url)
    const before = await writeShop(storeAt(etcd.url), '/config/shop')
    const child = startChild(NODE, [MUSTER, 'console', '--no-open', '--listen', ':0', '--endpoints', etcd.url])
    const [, consoleUrl = ''] = await child.untilOutput(/^(http:\S+)\/muster\/console\/$/m)
    const page = await openConsole(consoleUrl, '#/keys/config/shop')
    const dialog = page.getByRole('dialog')
    const file = await exportText(page)
    await page.getByText('Hidden keys, whose names begin with “_”, may be missing').waitFor()
    await confirmDelete(page, 'shop')
    await beforeRequest(page, 'DELETE', /leases\/a/, () => put('/config/shop/leases/a', { value: 'one' }))
    await press(page, 'Delete')
    await page.getByText('0 entries').waitFor()

    await press(await startImport(page, file), 'Import 3 keys')
    await dialog.getByText('Wrote 3 keys').waitFor()
    expect(await read('/config/shop')).toEqual(before)
    await press(dialog, 'Close')
    await put('/config/shop/leases', { dir: 'true', prevExist: 'true' })
    await put('/config/shop/blank', { value: 'mine' })
    await startImport(page, file)
    await dialog.getByLabel('Replace values that differ').check()
    await press(dialog, 'Import 3 keys')
    await dialog.getByText('Wrote 1 key and 1 directory.').waitFor()
    await press(dialog, 'Close')

    await page.getByRole('table').getByRole('link', { name: 'shop' }).click()
    await page.getByText('4 entries').waitFor()
    await startMove(page, '/moved')
    await dialog.waitFor({ state: 'detached' })
    expect([await read('/config'), await read('/moved')]).toEqual([
      { '/config': 'dir' },
      movedTo('/moved', '/config/shop', before),
    ])

    await put('/moved/deep/_hidden', { value: 'h' })
    await page.getByRole('navigation', { name: 'Path' }).getByText('moved').waitFor()
    await confirmDelete(page, 'moved')
    await press(page, 'Delete')
    await dialog.getByRole('link', { name: '/moved/deep' }).waitFor()
    expect(await read('/moved/deep/_hidden')).toEqual({ '/moved/deep/_hidden': 'h' })
  },
)

test('Import does not make protected keys public unless the user allows it', async () => {
  const source = await openConsole((await startWithUsers('r', 'a')).url, '#/keys/services')
  await logIn(source, 'root', 'r')
  const file = await exportText(source)
  // On the same cluster the keys stay protected.
  await (await startImport(source, file)).getByRole('button', { name: 'Import 1 key' }).click()
  await source.getByText('1 key had that value').waitFor()

  const dialog = await startImport(await openKey('/'), file)
  await dialog.getByLabel('Import into').fill('/exposed')
  await press(dialog, 'Import 1 key')
  await dialog
    .getByText('Nothing was imported: the source protects these keys, but anybody may read /exposed/*')
    .waitFor()
  // The message comes from the command, whose flag must give way to the console's checkbox.
  await dialog.getByText('or tick “Import even if guests can read the keys”.').waitFor()
  expect(await store().read('/exposed')).toEqual({})
  await dialog.getByLabel('Import even if guests can read the keys').check()
  await press(dialog, 'Import 1 key')
  await dialog.getByText(/^Wrote 1 key/).waitFor()
})
