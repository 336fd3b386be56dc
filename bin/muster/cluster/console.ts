/**
 * `muster console`: the web console in the browser, of a member or served from here.
 *
 * Owns: its flags, which of the two is meant, signals, exit status. Leaves to others: serving (`src/server/console-proxy/`).
 */

import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import { type ListenAddress, parseListen } from '../../../src/agents/ambassador/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { Endpoints, originOf } from '../../../src/client/failover/endpoints.ts'
import type { ClientTls } from '../../../src/client/transport/credentials.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { packageFolder } from '../../../src/platform/package-version.ts'
import type { ConsoleCluster } from '../../../src/server/console-proxy/console-server.ts'
import { type ConnectionFlags, tlsOf } from '../cli/connection.ts'
import { endpointsIn, listOf, serversOf } from '../cli/endpoints.ts'
import { failureText, runCommand, say } from '../cli/exit.ts'
import { print } from '../cli/output.ts'

interface ConsoleFlags extends ConnectionFlags {
  readonly listen?: ListenAddress
  readonly cluster?: readonly ConsoleCluster[]
  readonly hostWhitelist?: string
  /** False with `--no-open`. */
  readonly open: boolean
}

const PATH = '/muster/console/'
const BROWSERS: Readonly<Record<string, string>> = { linux: 'xdg-open', darwin: 'open' }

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

/** Adds the command. */
export function addConsole(program: Command): void {
  program
    .command('console')
    .description('open the web console, or serve it for other clusters')
    .option('--listen <ADDRESS>', 'serve the console at this address', addressOf)
    .option('--cluster <NAME=URLS>', 'serve the console for this cluster; may be repeated', clustersOf)
    .option('--host-whitelist <NAMES>', "host names under which it may be opened, besides this machine's own")
    .option('--no-open', 'print the address without opening a browser')
    .addHelpText('after', HELP)
    .action(async (_options: object, self: Command) => {
      const flags = self.optsWithGlobals<ConsoleFlags>()
      const isServed = flags.listen !== undefined || flags.cluster !== undefined
      await runCommand(() => (isServed ? serve(flags) : openMember(flags)))
    })
}

function addressOf(text: string): ListenAddress {
  try {
    return parseListen(text)
  } catch (error) {
    throw new InvalidArgumentError(messageOf(error))
  }
}

/** One more of them. */
function clustersOf(text: string, before: readonly ConsoleCluster[] = []): readonly ConsoleCluster[] {
  const [, name, urls] = /^([^=/]+)=(.+)$/s.exec(text) ?? []
  if (name === undefined || urls === undefined) throw new InvalidArgumentError('expected NAME=URL,URL')
  if (before.some((each) => each.name === name)) throw new InvalidArgumentError(`the name ${name} is already used`)
  // Only a check: whether they need https depends on options that may come later.
  urlsOf(endpointsIn(urls))
  return [...before, { name, endpoints: endpointsIn(urls) }]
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

/** Opens the console of the first member that has one; the exit status. */
async function openMember(flags: ConsoleFlags): Promise<number> {
  const { endpoints } = await serversOf(flags)
  const urls = urlsOf(endpoints, tlsOf(flags))
  await using client = new MusterClient({ endpoints: urls, syncMs: 0, tls: tlsOf(flags) })
  const failures: string[] = []
  for (const url of urls) {
    try {
      const { status } = await client.request('GET', `${PATH}settings.json`, { endpoint: url })
      if (status === 200) {
        show(`${url}${PATH}`, flags.open)
        return 0
      }
      failures.push(`${url} has no console: muster console --listen :8080 --endpoints ${url} serves one for it`)
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      failures.push(failureText(error))
    }
  }
  for (const failure of failures) say(failure)
  return 1
}

async function serve(flags: ConsoleFlags): Promise<number> {
  const folder = join(packageFolder(), 'dist', 'console')
  if (!existsSync(folder)) throw new Error(`${folder} does not exist: create it with npm run build`)
  const { host, port } = flags.listen ?? { host: '127.0.0.1', port: 0 }
  const { ConsoleServer } = await import('../../../src/server/console-proxy/console-server.ts')
  const server = new ConsoleServer({
    clusters: flags.cluster?.map((each) => ({ ...each, endpoints: urlsOf(each.endpoints, tlsOf(flags)) })) ?? [
      await clusterAtEndpoints(flags),
    ],
    folder,
    tls: tlsOf(flags),
    log: { debug() {}, info() {}, warn: tell, error: tell },
  })
  const told = Promise.withResolvers<void>()
  process.once('SIGINT', told.resolve).once('SIGTERM', told.resolve)
  try {
    const at = await server.listen(host, port, flags.hostWhitelist === undefined ? [] : listOf(flags.hostWhitelist))
    // Everybody's address is nobody's to open.
    const isEverywhere = at.hostname === '0.0.0.0' || at.hostname === '[::]'
    show(`http://${isEverywhere ? 'localhost' : at.hostname}:${at.port}${PATH}`, flags.open)
    await told.promise
  } finally {
    await server.close()
  }
  return 0
}

async function clusterAtEndpoints(flags: ConsoleFlags): Promise<ConsoleCluster> {
  const urls = urlsOf((await serversOf(flags)).endpoints, tlsOf(flags))
  return { name: new URL(urls[0] as string).hostname, endpoints: urls }
}

function tell(fields: object, message: string): void {
  const details = Object.entries(fields).map(([name, value]) => `${name}=${value}`)
  // This proxy does not use the client, so it passes on Node.js's advice for an unknown CA.
  say(
    [message, ...details]
      .join(' ')
      .replace(/if the root CA is installed locally.*/, "give the CA's certificate with --ca-file"),
  )
}

/** Prints where it is, and opens it where there is a browser. */
function show(url: string, isOpened: boolean): void {
  print(url)
  const opener = BROWSERS[process.platform]
  // Without a screen the system's opener would look for a browser in text mode.
  const hasScreen = process.platform !== 'linux' || process.env['DISPLAY'] || process.env['WAYLAND_DISPLAY']
  if (!isOpened || opener === undefined || !hasScreen) return
  const browser = spawn(opener, [url], { stdio: 'ignore', detached: true })
  // The address is printed: whoever has no such program opens it by hand.
  browser.on('error', () => {})
  browser.unref()
}
