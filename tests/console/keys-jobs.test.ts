/** Tests moves, imports and deletes that are interrupted, or that meet the writes of other clients. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'
import {
  beforeRequest,
  confirmDelete,
  press,
  startImport,
  startMove,
  storeAt,
  withoutTransactions,
} from './keys-rig.ts'

const cluster = clusterOfFile({ members: 1 })
const store = () => storeAt(cluster().urls[0] ?? '')
const openKey = (key: string) => openConsole(cluster().urls[0] ?? '', `#/keys${key}`)

/** Holds back the writes below a directory, apart from the first three. */
async function holdWrites(page: Page, directory: string) {
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  let writes = 0
  await page.route(`**/v2/keys${directory}/k*`, async (route) => {
    if (route.request().method() !== 'GET' && ++writes > 3) {
      reached.resolve()
      await released.promise
    }
    await route.fallback()
  })
  return { reached: reached.promise, release: released.resolve }
}

test('a move of 10,100 keys ignores Escape, asks before a reload, and says afterwards what it left', async () => {
  await store().fill('/big/from', 10_100)
  const page = await openKey('/big/from')
  const { reached } = await holdWrites(page, '/big/to')
  await startMove(page, '/big/to')
  await reached
  for (let presses = 0; presses < 3; presses += 1) await page.keyboard.press('Escape')
  await page.getByRole('dialog').getByText('Copying key by key. Keep this tab open').waitFor()
  const questions: string[] = []
  page.on('dialog', (question) => {
    questions.push(question.type())
    return question.accept()
  })
  await page.reload()
  expect(questions).toEqual(['beforeunload'])
  const dialog = page.getByRole('dialog', { name: 'Not finished' })
  await dialog.getByText('/big/from is complete, and /big/to holds only a part of it.').waitFor()
  expect(await store().nodes('/big/from')).toHaveLength(10_101)
  await press(dialog, 'Close')
  await page.locator('dialog').waitFor({ state: 'detached' })
  await page.reload()
  await page.getByRole('button', { name: 'Move…' }).waitFor()
  expect([questions.length, await page.getByRole('dialog').count()]).toEqual([1, 0])
})

const FILE = JSON.stringify(Object.fromEntries(Array.from({ length: 30 }, (_, at) => [`in/k${at}`, 'v'])))

test.each([
  ['the copies of a move', '/a', '/a2', (page: Page) => startMove(page, '/a2'), '/a2 holds only a part of it'],
  ['the deletes of a move', '/b', '/b', (page: Page) => startMove(page, '/b2'), 'Everything was copied to /b2'],
  [
    'an import',
    '/c',
    '/c/in',
    async (page: Page) => press(await startImport(page, FILE), 'Import 30 keys'),
    'Only a part of the file',
  ],
  [
    'a delete',
    '/d',
    '/d',
    (page: Page) => confirmDelete(page, 'd').then(() => press(page, 'Delete')),
    'Only a part of /d was deleted',
  ],
])('Stop ends %s, and says what is left', async (_, directory, written, start, message) => {
  await store().fill(directory, 30)
  const page = await openKey(directory)
  await withoutTransactions(page)
  const { reached, release } = await holdWrites(page, written)
  await start(page)
  await reached
  await page.keyboard.press('Escape')
  await press(page, 'Stop')
  release()
  await page
    .getByRole('alert')
    .getByText(new RegExp(`^Stopped\\. .*${message}`))
    .waitFor()
  const count = (await store().nodes(written)).length - 1
  expect(count > 0 && count < 30, `${count} keys`).toBe(true)
})

test('a move that fails midway says what is left', async () => {
  await store().fill('/fails/from', 10)
  const page = await openKey('/fails/from')
  await withoutTransactions(page)
  await page.route(/\/fails\/to\/k5/, (route) => route.abort())
  await startMove(page, '/fails/to')
  await page.getByText(/The server does not answer\..*\/fails\/to holds only a part of it/).waitFor()
})

test('a move whose first delete gets no answer does not advise to delete the copy', async () => {
  await store().fill('/lost/from', 1)
  const page = await openKey('/lost/from')
  await withoutTransactions(page)
  await page.route(/\/lost\/from\/k0/, (route) => route.fetch().then(() => route.abort()))
  await startMove(page, '/lost/to')
  await page.getByText(/The server does not answer\..*Everything was copied to \/lost\/to/).waitFor()
})

test('a move stays on the screen and finishes when the user goes back to another page', async () => {
  await store().fill('/back/from', 10)
  const page = await openConsole(cluster().urls[0] ?? '', '#/live')
  await goTo(page, 'Keys')
  await page.evaluate("location.replace('#/keys/back/from')")
  await page.getByText('10 entries').waitFor()
  await withoutTransactions(page)
  const { reached, release } = await holdWrites(page, '/back/to')
  await startMove(page, '/back/to')
  await reached
  await page.goBack()
  await page.locator('main[data-page=live]').waitFor()
  await page.getByRole('dialog').getByText('Copying key by key.').waitFor()
  release()
  await page.getByRole('dialog').getByText('Done.', { exact: true }).waitFor()
  expect([(await store().nodes('/back/from')).length, (await store().nodes('/back/to')).length]).toEqual([0, 11])
})

test('what somebody deletes during a move that goes key by key does not come back at the new path', async () => {
  const { put, remove, read } = store()
  for (const name of ['stays', 'early', 'late', 'dir/a', 'uncopied', 'repeated'])
    await put(`/gone/from/${name}`, { value: name })
  const page = await openKey('/gone/from')
  await withoutTransactions(page)
  await beforeRequest(page, 'PUT', /\/gone\/to/, () =>
    Promise.all([remove('/gone/from/early'), remove('/gone/from/dir')]),
  )
  await beforeRequest(page, 'GET', /\/gone\/from\/late/, () => remove('/gone/from/late'))
  // As nginx does when a member dies before it answers.
  await page.route(/\/gone\/from\/repeated\?prevIndex/, (route) => route.fetch().then(() => route.fallback()))
  await beforeRequest(page, 'GET', /\/gone\/to\/uncopied/, () => remove('/gone/to/uncopied'))
  await startMove(page, '/gone/to')
  const gone = page.getByRole('list', { name: 'deleted or expired during the move' }).getByRole('link')
  await gone.first().waitFor()
  expect(await gone.allTextContents()).toEqual(['dir', 'dir/a', 'early', 'late'].map((name) => `/gone/from/${name}`))
  expect(await read('/gone/to')).toEqual({
    '/gone/to': 'dir',
    '/gone/to/stays': 'stays',
    '/gone/to/repeated': 'repeated',
  })
  await page.getByRole('list', { name: 'may have deleted' }).getByText('/gone/to/repeated').waitFor()
  expect(await read('/gone/from')).toEqual({ '/gone/from': 'dir', '/gone/from/uncopied': 'uncopied' })
})

test('a directory of 20 keys is deleted at the first try, though they are renewed before every request', async () => {
  const { put, remove, read } = store()
  const keys = Array.from({ length: 20 }, (_, at) => `/renewed/k${at}`)
  const renew = () => Promise.all(keys.map((key) => put(key, { value: 'up', ttl: '3600' })))
  await renew()
  await put('/renewed/expires', { value: 'soon' })
  const page = await openKey('/renewed')
  await confirmDelete(page, 'renewed')
  await remove('/renewed/expires')
  await renew()
  await page.route(/\/v1\/txn/, (route) => renew().then(() => route.continue()))
  await press(page, 'Delete')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  expect(await read('/renewed')).toEqual({})
})

test('a key that was renewed after it was shown is deleted at the first try', async () => {
  await store().put('/lease', { value: 'up', ttl: '3600' })
  const page = await openKey('/lease')
  await press(page, 'Delete…')
  await store().put('/lease', { refresh: 'true', ttl: '3600', prevExist: 'true' })
  await press(page, 'Delete')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  expect(await store().read('/lease')).toEqual({})
})

test.each(['new', '_hidden', 'k0'])(
  'a write of %s just before the delete of its directory stops that',
  async (name) => {
    const directory = `/race-${name}`
    await store().fill(directory, 2)
    const page = await openKey(directory)
    await confirmDelete(page, directory.slice(1))
    const write = () => store().put(`${directory}/${name}`, { value: 'unseen' })
    await beforeRequest(page, 'POST', /\/v1\/txn/, write)
    await beforeRequest(page, 'DELETE', /\/v2\/keys/, write)
    await press(page, 'Delete')
    await page.getByText(`Nothing was deleted: ${directory}/${name} changed meanwhile.`).waitFor()
    expect(await store().read(directory)).toHaveProperty([`${directory}/k1`])
  },
)

test('a delete that goes key by key keeps a key that is added or changed meanwhile', async () => {
  const { put, fill, read } = store()
  await fill('/slow', 3)
  const page = await openKey('/slow')
  await withoutTransactions(page)
  await confirmDelete(page, 'slow')
  await beforeRequest(page, 'DELETE', /\/slow\/k1/, () =>
    Promise.all(['k1', 'new'].map((name) => put(`/slow/${name}`, { value: 'unseen' }))),
  )
  await press(page, 'Delete')
  await page.getByRole('dialog', { name: 'Partly deleted' }).getByRole('link', { name: '/slow/k1' }).waitFor()
  expect(await read('/slow')).toEqual({ '/slow': 'dir', '/slow/k1': 'unseen', '/slow/new': 'unseen' })
})
