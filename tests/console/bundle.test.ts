/** An open console needs no further file from the server, which may be down or upgraded by the time that the user goes on. */
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'

const cluster = clusterOfFile({ members: 1 })

/** Opens the Services page, and then refuses the console's files as nginx does while it has no live upstream. */
async function openAndRefuseFiles() {
  const page = await openConsole(cluster().urls[0] ?? '', '#/services')
  await page.getByRole('heading', { level: 1, name: 'Services' }).waitFor()
  await page.route('**/muster/console/**', (route) => route.fulfill({ status: 502, body: 'Bad Gateway' }))
  return page
}

test("every page opens while the server refuses the console's files", async () => {
  const page = await openAndRefuseFiles()
  for (const name of ['Cluster', 'Keys', 'Rollouts', 'Live', 'Users']) await goTo(page, name)
  expect(await page.getByRole('alert').allTextContents()).toEqual([])
})

test("the editor and its YAML check work while the server refuses the console's files", async () => {
  const { client, urls } = cluster()
  await client.put(urls[0] ?? '', '/shop.yaml', { value: 'a: 1' })
  const page = await openAndRefuseFiles()
  await page.evaluate(`location.hash = '#/keys/shop.yaml'`)
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'New value' }).fill('a: [')
  await page.getByText('This is not valid YAML').waitFor()
})
