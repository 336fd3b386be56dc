/**
 * `muster console`: opens a member's web console in the browser, or serves the console from this process with `src/server/console-proxy/`.
 */

import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import { type ListenAddress, parseListenAddress } from '../../../src/agents/ambassador/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { Endpoints, originOf } from '../../../src/client/failover/endpoints.ts'
import type { ClientTls } from '../../../src/client/transport/credentials.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { packageFolder } from '../../../src/platform/package-version.ts'
import type { ConsoleCluster } from '../../../src/server/console-proxy/console-server.ts'
import { type ConnectionFlags, loadClientTls } from '../cli/connection.ts'
import { parseEndpoints, resolveEndpoints, splitList } from '../cli/endpoints.ts'
import { formatError, printNotice, runCommand } from '../cli/exit.ts'
import { print } from '../cli/output.ts'

interface ConsoleFlags extends ConnectionFlags {
  readonly listen?: ListenAddress
  readonly cluster?: readonly ConsoleCluster[]
  readonly hostWhitelist?: string
  /** False with `--no-open`. */
  readonly open: boolean
}

const CONSOLE_PATH = '/muster/console/'
const BROWSER_OPENERS: Readonly<Record<string, string>> = { linux: 'xdg-open', darwin: 'open' }

const HELP = `
By default it opens the console of the member at the endpoint. With --listen or --cluster it serves a console itself until
you stop it: for an etcd with the v2 API, which has none, or for several clusters side by side. Log in there in the
browser; --username has no effect. With --cert, everybody who opens the console has the rights of that certificate.

ADDRESS is HOST:PORT. :PORT accepts connections from this machine only, 0.0.0.0:PORT from everywhere (default: this machine,
any free port).

Examples:
  muster console
  muster console --listen :8080 --endpoints http://old-etcd:2379
  muster console --cluster prod=https://db1:2379,https://db2:2379 --cluster test=http://test1:2379

Exit status: 0 opened, or stopped by you; 1 no console there, or the address cannot be used; 2 usage error.`

export function addConsole(program: Command): void {
  program
    .command('console')
    .description('open the web console, or serve it for other clusters')
    .option('--listen <ADDRESS>', 'serve the console at this address', parseListenFlag)
    .option('--cluster <NAME=URLS>', 'serve the console for this cluster; may be repeated', collectCluster)
    .option('--host-whitelist <NAMES>', "host names under which it may be opened, besides this machine's own")
    .option('--no-open', 'print the address without opening a browser')
    .addHelpText('after', HELP)
    .action(async (_options: object, self: Command) => {
      const flags = self.optsWithGlobals<ConsoleFlags>()
      const shouldServe = flags.listen !== undefined || flags.cluster !== undefined
      await runCommand(() => (shouldServe ? serve(flags) : openMemberConsole(flags)))
    })
}

function parseListenFlag(text: string): ListenAddress {
  try {
    return parseListenAddress(text)
  } catch (error) {
    throw new InvalidArgumentError(messageOf(error))
  }
}

/** Parses one `--cluster` value and appends it to the earlier ones. */
function collectCluster(text: string, before: readonly ConsoleCluster[] = []): readonly ConsoleCluster[] {
  const [, name, urls] = /^([^=/]+)=(.+)$/s.exec(text) ?? []
  if (name === undefined || urls === undefined) throw new InvalidArgumentError('expected NAME=URL,URL')
  if (before.some((each) => each.name === name)) throw new InvalidArgumentError(`the name ${name} is already used`)
  // Only validate here. Whether the URLs need https depends on options that may come later.
  urlsOf(parseEndpoints(urls))
  return [...before, { name, endpoints: parseEndpoints(urls) }]
}

function urlsOf(texts: readonly string[], tls?: ClientTls): readonly string[] {
  try {
    const { urls } = new Endpoints(texts, 'given', tls)
    const withPath = urls.find((url) => originOf(url) !== url)
    if (withPath !== undefined)
      throw new RangeError(`cannot serve a console for ${withPath}: name members without a path`)
    return urls
  } catch (error) {
    if (error instanceof RangeError) throw new InvalidArgumentError(error.message)
    throw error
  }
}

/** Opens the console of the first member that has one. Returns the exit status. */
async function openMemberConsole(flags: ConsoleFlags): Promise<number> {
  const { endpoints } = await resolveEndpoints(flags)
  const urls = urlsOf(endpoints, loadClientTls(flags))
  await using client = new MusterClient({ endpoints: urls, syncMs: 0, tls: loadClientTls(flags) })
  const failures: string[] = []
  for (const url of urls) {
    try {
      const { status } = await client.request('GET', `${CONSOLE_PATH}settings.json`, { endpoint: url })
      if (status === 200) {
        printAndOpen(`${url}${CONSOLE_PATH}`, flags.open)
        return 0
      }
      failures.push(`${url} has no console: muster console --listen :8080 --endpoints ${url} serves one for it`)
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      failures.push(formatError(error))
    }
  }
  for (const failure of failures) printNotice(failure)
  return 1
}

async function serve(flags: ConsoleFlags): Promise<number> {
  const folder = join(packageFolder(), 'dist', 'console')
  if (!existsSync(folder)) throw new Error(`${folder} does not exist: create it with npm run build`)
  const { host, port } = flags.listen ?? { host: '127.0.0.1', port: 0 }
  const { ConsoleServer } = await import('../../../src/server/console-proxy/console-server.ts')
  const server = new ConsoleServer({
    clusters: flags.cluster?.map((each) => ({ ...each, endpoints: urlsOf(each.endpoints, loadClientTls(flags)) })) ?? [
      await clusterAtEndpoints(flags),
    ],
    folder,
    tls: loadClientTls(flags),
    log: { debug() {}, info() {}, warn: logToStderr, error: logToStderr },
  })
  const stopSignal = Promise.withResolvers<void>()
  process.once('SIGINT', stopSignal.resolve).once('SIGTERM', stopSignal.resolve)
  try {
    const address = await server.listen(
      host,
      port,
      flags.hostWhitelist === undefined ? [] : splitList(flags.hostWhitelist),
    )
    // A browser cannot open a wildcard address.
    const isWildcard = address.hostname === '0.0.0.0' || address.hostname === '[::]'
    printAndOpen(`http://${isWildcard ? 'localhost' : address.hostname}:${address.port}${CONSOLE_PATH}`, flags.open)
    await stopSignal.promise
  } finally {
    await server.close()
  }
  return 0
}

async function clusterAtEndpoints(flags: ConsoleFlags): Promise<ConsoleCluster> {
  const urls = urlsOf((await resolveEndpoints(flags)).endpoints, loadClientTls(flags))
  return { name: new URL(urls[0] as string).hostname, endpoints: urls }
}

function logToStderr(fields: object, message: string): void {
  const details = Object.entries(fields).map(([name, value]) => `${name}=${value}`)
  // This proxy does not use the client library, so errors contain Node.js's own advice about an unknown CA. Replace that advice.
  printNotice(
    [message, ...details]
      .join(' ')
      .replace(/if the root CA is installed locally.*/, "give the CA's certificate with --ca-file"),
  )
}

/** Prints the URL, and opens it if a browser is available. */
function printAndOpen(url: string, shouldOpen: boolean): void {
  print(url)
  const opener = BROWSER_OPENERS[process.platform]
  // Without a display, xdg-open would start a text-mode browser.
  const hasScreen = process.platform !== 'linux' || process.env['DISPLAY'] || process.env['WAYLAND_DISPLAY']
  if (!shouldOpen || opener === undefined || !hasScreen) return
  const browser = spawn(opener, [url], { stdio: 'ignore', detached: true })
  // Ignore a missing opener. The URL is printed, so the user can open it by hand.
  browser.on('error', () => {})
  browser.unref()
}
