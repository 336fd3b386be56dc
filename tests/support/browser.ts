/**
 * Opens the console of a test member in a real browser (Debian's chromium).
 *
 * Starts and stops the browser, and fails the test if the page reports an error. The tests perform the actions on the page.
 */
import { type Browser, chromium, type Page } from 'playwright-core'
import { expect, onTestFinished } from 'vitest'
import { onFileFinished } from './scratch.ts'

/** `CONSOLE_LAG_MS=150` delays requests, answers, timers and navigation. A test that looks too early then fails far more often. */
const LAG_MS = Number(process.env['CONSOLE_LAG_MS'] ?? 0)

/** Browsers send fewer headers to a name without TLS than to 127.0.0.1. */
const NAMES = '--host-resolver-rules=MAP store.test 127.0.0.1'

let started: Promise<Browser> | undefined

export interface PageOptions {
  /** CSS pixels; a laptop's when missing. */
  readonly width?: number
  readonly height?: number
  readonly dark?: boolean
  /** For a member whose CA the browser does not know. */
  readonly anyCertificate?: boolean
  /** For a proxy: what the user types when the browser asks, and the value of a cookie `session`. */
  readonly login?: { readonly username: string; readonly password: string }
  readonly session?: string
}

/** Opens the console of a member at an address such as `#/keys`; one browser for the whole file. */
export async function openConsole(memberUrl: string, hash = '', options: PageOptions = {}): Promise<Page> {
  started ??= launch()
  const browser = await started
  const context = await browser.newContext({
    viewport: { width: options.width ?? 1280, height: options.height ?? 800 },
    ignoreHTTPSErrors: options.anyCertificate === true,
    colorScheme: options.dark === true ? 'dark' : 'light',
    ...(options.login === undefined ? {} : { httpCredentials: options.login }),
  })
  if (options.session !== undefined)
    await context.addCookies([{ name: 'session', value: options.session, url: memberUrl }])
  const page = await context.newPage()
  if (LAG_MS > 0) await slowDown(page)
  const complaints: string[] = []
  page.on('pageerror', (error) => complaints.push(String(error)))
  page.on('console', (message) => {
    // Requests that were refused are told to the user by the page; the browser lists them here as well.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
      complaints.push(message.text())
  })
  const foreign: string[] = []
  page.on('request', (request) => {
    if (!request.url().startsWith(memberUrl) && !request.url().startsWith('data:')) foreign.push(request.url())
  })
  onTestFinished(async () => {
    await context.close()
    expect(complaints, 'errors in the browser').toEqual([])
    expect(foreign, 'requests to elsewhere').toEqual([])
  })
  await page.goto(`${memberUrl}/muster/console/${hash}`)
  return page
}

/** Opens a page from the navigation. The old page stays for a while after the click, and may have links or text of the same name. */
export async function goTo(page: Page, name: string): Promise<void> {
  await page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name }).click()
  await page.getByRole('heading', { level: 1, name, exact: true }).waitFor()
}

/** Fills in the login dialog, which must be open or about to open. */
export async function logIn(page: Page, user: string, password: string): Promise<void> {
  const dialog = page.getByRole('dialog', { name: /^Log in/ })
  await dialog.getByLabel('User', { exact: true }).fill(user)
  await dialog.getByLabel('Password', { exact: true }).fill(password)
  await dialog.getByRole('button', { name: 'Log in' }).click()
}

async function slowDown(page: Page): Promise<void> {
  await page.addInitScript(`{
    const { fetch, setTimeout } = window
    const lag = () => new Promise((done) => setTimeout(done, Math.random() * ${2 * LAG_MS}))
    window.fetch = (...words) => lag().then(() => fetch(...words)).then((answer) => lag().then(() => answer))
    window.setTimeout = (work, ms = 0, ...words) => setTimeout(work, ms + ${LAG_MS}, ...words)
    addEventListener('hashchange', (event) => {
      if (!event.isTrusted) return
      event.stopImmediatePropagation()
      lag().then(() => dispatchEvent(new HashChangeEvent('hashchange')))
    })
  }`)
}

async function launch(): Promise<Browser> {
  const browser = await chromium.launch({ executablePath: '/usr/bin/chromium', args: ['--no-sandbox', NAMES] })
  onFileFinished(() => {
    started = undefined
    return browser.close()
  })
  return browser
}
