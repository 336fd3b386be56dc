/** Tests that pages keep following the store when a connection breaks between the headers and the end of a response. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { instanceOf, register, startMember } from './services-rig.ts'

/** Breaks the body of the first response for each URL of the API. On a real connection, the page would usually be faster than the cut. */
async function cutFirstResponses(page: Page): Promise<void> {
  await page.evaluate(`{
    const { fetch } = window
    const seen = new Set()
    window.fetch = async (url, options) => {
      const response = await fetch(url, options)
      if (seen.has(url) || !response.ok) return response
      seen.add(url)
      await response.body.cancel()
      return new Response(new ReadableStream({ start: (body) => body.error(new TypeError('network error')) }), response)
    }
  }`)
}

test.each(['services', 'service/web', 'live'])(
  '#/%s loads and follows changes although each kind of response is cut off once',
  async (route) => {
    const { url, client } = await startMember()
    await register(client, instanceOf('web'))
    const page = await openConsole(url, '#/users')
    await page.getByRole('heading', { level: 1, name: 'Users' }).waitFor()
    await cutFirstResponses(page)
    await page.evaluate(`location.hash = '#/${route}'`)
    await page.getByText('web-1').first().waitFor()
    await register(client, instanceOf('web', { id: 'web-2' }))
    await page.getByText('web-2').first().waitFor()
    await page.getByText('This page may be out of date').waitFor({ state: 'detached' })
  },
)

test('Keys reports a listing that is cut off as a server that does not answer', async () => {
  const { url } = await startMember()
  const page = await openConsole(url, '#/users')
  await page.getByRole('heading', { level: 1, name: 'Users' }).waitFor()
  await cutFirstResponses(page)
  await page.evaluate("location.hash = '#/keys'")
  await page.getByRole('main').getByText('The server does not answer.').first().waitFor()
})

test('Services says that it has stopped when a response makes no sense', async () => {
  const { url } = await startMember()
  const page = await openConsole(url, '#/users')
  await page.route(/\/muster\/v1\/export/, (route) => route.fulfill({ json: {} }))
  await page.evaluate("location.hash = '#/services'")
  await expect
    .poll(() => page.getByRole('main').textContent())
    .toMatch(/This page has stopped updating: .* Reload it\./)
})
