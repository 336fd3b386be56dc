/**
 * `muster healthcheck`: whether the member next to it is healthy, in one line and by its status: 0 for yes, 1 for no. Or others, where
 * flags name them: a line for each, and all have to be healthy. etcdctl v3 calls it `endpoint health`, as do health checks that were
 * written for it.
 */

import type { RequestOptions } from 'node:https'
import process from 'node:process'
import { text } from 'node:stream/consumers'
import type { Command } from 'commander'
import { Endpoints, redactLogin } from '../../../src/client/failover/endpoints.ts'
import { readPem } from '../../../src/client/transport/credentials.ts'
import { describeTlsFailure } from '../../../src/client/transport/tls-failures.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { TIMER_MS_MAX } from '../../../src/platform/sleeper.ts'
import { verifyingOptions } from '../../../src/platform/tls-trust.ts'
import { ownClientUrl } from '../../../src/server/config/own-url.ts'
import { type ConnectionFlags, connectionCa, tlsFilesOf, tlsOf } from '../cli/connection.ts'
import { areServersGiven, areServersInVariables, ourVariable, serversOf, variable } from '../cli/endpoints.ts'
import { adviceOn, hint } from '../cli/hints.ts'

/** Longer than the second that a member gives its own check. */
const HEALTH_TIMEOUT_MS = 3_000

interface HealthcheckFlags extends ConnectionFlags {
  readonly url?: string
}

const HELP = `
It asks the first of these that is set: --url, --endpoints (all have to be healthy), the member of MUSTER_CONFIG_FILE or
MUSTER_LISTEN_CLIENT_URLS, MUSTER_ENDPOINTS. Otherwise it asks this machine at port 2379. It needs no login.

Without --cert-file and --key-file or their variables, it uses the member's own certificate (MUSTER_CERT_FILE, MUSTER_KEY_FILE).

Examples:
  muster healthcheck
  muster healthcheck --endpoints https://10.0.0.1:2379 --ca-file ca.pem`

/** Adds the command under both of its names. */
export function addHealthcheck(program: Command): void {
  const description = 'exit with 0 if a member is healthy, otherwise with 1'
  const endpoint = program.command('endpoint').description('"endpoint health" is another name for healthcheck')
  for (const command of [program.command('healthcheck'), endpoint.command('health')]) {
    command
      .description(description)
      .option('--url <URL>', 'client URL of the member')
      .addHelpText('after', HELP)
      .action(async (_options: object, made: Command) => {
        const flags: HealthcheckFlags = made.optsWithGlobals()
        process.exitCode = (await areHealthy(flags)) ? 0 : 1
      })
  }
}

/** Whom to ask. */
interface Asked {
  readonly urls: readonly string[]
  /** It is the member of this environment. */
  readonly isOwn: boolean
  /** The name that certificates have to carry where it is not their own. */
  readonly servername?: string | undefined
}

/**
 * Variables that name a cluster stand behind the one that says where the member of this environment listens: a container that has both
 * is asked about its member.
 */
async function askedFor(flags: HealthcheckFlags): Promise<Asked> {
  if (flags.url !== undefined)
    return { urls: [flags.url.includes('://') ? flags.url : `http://${flags.url}`], isOwn: false }
  const isMember =
    ourVariable('CONFIG_FILE') ?? ourVariable('LISTEN_CLIENT_URLS') ?? variable('ETCD_LISTEN_CLIENT_URLS')
  if (!areServersGiven(flags) && (isMember !== undefined || !areServersInVariables())) {
    return { urls: [ownClientUrl(process.env, await folderUrls())], isOwn: true }
  }
  const { endpoints, servername } = await serversOf(flags)
  return {
    urls: new Endpoints(endpoints, 'given', tlsOf(flags)).urls,
    isOwn: false,
    servername,
  }
}

/** Where the member listens whose file of options the environment names. */
async function folderUrls(): Promise<string | undefined> {
  if ((ourVariable('CONFIG_FILE') ?? variable('ETCD_CONFIG_FILE')) === undefined) return undefined
  const loaded = (await import('../../../src/server/config/load.ts')).loadConfig([], process.env)
  if ('exit' in loaded) return undefined
  const url = loaded.config.listenClientUrls[0]?.href
  // By [::] muster init means both families, and many containers have no ::1.
  return loaded.config.folder === undefined ? url : url?.replace('[::]', '0.0.0.0')
}

/** Whether all that are asked are healthy; one that is not does not keep the others from being asked. */
async function areHealthy(flags: HealthcheckFlags): Promise<boolean> {
  try {
    const asked = await askedFor(flags)
    const urls = asked.urls.map((url) => (flags.url === undefined ? new URL(`${url}/health`) : new URL('/health', url)))
    const tls = urls.some(({ protocol }) => protocol === 'https:') ? tlsOptions(flags, asked) : {}
    const timeoutMs = Math.min(TIMER_MS_MAX, flags.timeout || HEALTH_TIMEOUT_MS)
    const answers = urls.map((url) => isHealthy(url, url.protocol === 'https:' ? tls : {}, timeoutMs))
    return (await Promise.all(answers)).every((passed) => passed)
  } catch (error) {
    return cannotAsk(error)
  }
}

function cannotAsk(error: unknown): false {
  report(false, `cannot ask: ${reasonOf(error)}`)
  return false
}

/**
 * What to show and whom to trust. The address that the environment leads to is this machine's own, so there is nobody to be
 * taken in by: unless told whom to trust, the certificate there is not checked, which may well be for another name.
 */
function tlsOptions(flags: HealthcheckFlags, { isOwn, servername }: Asked): RequestOptions {
  const { caFile, certFile, keyFile } = tlsFilesOf(flags)
  const ca = (isOwn ? undefined : connectionCa(flags)?.ca) ?? (caFile === undefined ? undefined : readPem(caFile))
  // The member's own: one certificate commonly serves both ends.
  const cert = certFile ?? ourVariable('CERT_FILE') ?? variable('ETCD_CERT_FILE')
  const key = keyFile ?? ourVariable('KEY_FILE') ?? variable('ETCD_KEY_FILE')
  const own = {
    ...(servername === undefined ? {} : { servername }),
    ...(cert === undefined || key === undefined ? {} : { cert: readPem(cert), key: readPem(key) }),
  }
  return isOwn && ca === undefined ? { ...own, rejectUnauthorized: false } : verifyingOptions({ ...own, ca })
}

/** Prints one line about the member and says whether it is healthy. */
async function isHealthy(url: URL, options: RequestOptions, timeoutMs: number): Promise<boolean> {
  try {
    const { status, body } = await get(url, options, timeoutMs)
    const healthy = status === 200 && /"health":\s*"?true"?/.test(body)
    report(healthy, `${redactLogin(url.href)} says ${status} ${body.slice(0, 200)}`)
    hint(adviceOn(body))
    return healthy
  } catch (error) {
    cannotAsk(error)
    hint(adviceOn(`${url.origin}: ${reasonOf(error)}`))
    return false
  }
}

function get(
  url: URL,
  options: RequestOptions,
  timeoutMs: number,
): Promise<{ readonly status: number; readonly body: string }> {
  return new Promise((done, failed) => {
    const signal = AbortSignal.timeout(Math.ceil(timeoutMs))
    // By `import` it would cost three times as much, and this runs every few seconds; see src/client/transport/node-http-transport.ts.
    const { request } = process.getBuiltinModule(url.protocol === 'https:' ? 'node:https' : 'node:http')
    const asked = request(url, { ...options, agent: false, signal }, (answer) => {
      text(answer).then((body) => done({ status: answer.statusCode ?? 0, body: body.trim() }), failed)
    })
    asked.on('error', (error) => failed(signal.aborted ? new Error(`no answer in ${timeoutMs} ms`) : error))
    asked.end()
  })
}

function report(healthy: boolean, text: string): void {
  const stream = healthy ? process.stdout : process.stderr
  stream.write(`${healthy ? 'healthy' : 'unhealthy'}: ${text}\n`)
}

/** The reason for an error of several addresses stands in its parts. */
function reasonOf(error: unknown): string {
  if (error instanceof AggregateError) return error.errors.map(reasonOf).join('; ')
  return describeTlsFailure(error) ?? messageOf(error)
}
