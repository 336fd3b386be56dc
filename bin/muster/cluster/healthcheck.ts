/**
 * `muster healthcheck`: checks the local member, prints one line, and exits with 0 if it is healthy or 1 if not. If flags name other
 * members, it prints a line for each, and all must be healthy. It is also available as `endpoint health`, the name that health checks
 * written for etcdctl v3 use.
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
import { type ConnectionFlags, connectionFileCa, loadClientTls, tlsFilesOf } from '../cli/connection.ts'
import { firstEnv, hasEndpointFlags, hasEndpointVariables, musterEnv, resolveEndpoints } from '../cli/endpoints.ts'
import { hintForError, printHint } from '../cli/hints.ts'

/** Longer than the one second that a member allows for its own health check. */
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
      .action(async (_options: object, cmd: Command) => {
        const flags: HealthcheckFlags = cmd.optsWithGlobals()
        process.exitCode = (await checkAllTargets(flags)) ? 0 : 1
      })
  }
}

/** The members to check. */
interface HealthTargets {
  readonly urls: readonly string[]
  /** The target is the member that this process's environment configures. */
  readonly isLocalMember: boolean
  /** The name to expect in certificates, if it differs from the host name. */
  readonly servername?: string | undefined
}

/**
 * The variables that configure a local member take precedence over those that name a cluster. So a container that has both checks its own
 * member.
 */
async function resolveTargets(flags: HealthcheckFlags): Promise<HealthTargets> {
  if (flags.url !== undefined)
    return { urls: [flags.url.includes('://') ? flags.url : `http://${flags.url}`], isLocalMember: false }
  const localMemberSetting =
    musterEnv('CONFIG_FILE') ?? musterEnv('LISTEN_CLIENT_URLS') ?? firstEnv('ETCD_LISTEN_CLIENT_URLS')
  if (!hasEndpointFlags(flags) && (localMemberSetting !== undefined || !hasEndpointVariables())) {
    return { urls: [ownClientUrl(process.env, await configFileClientUrl())], isLocalMember: true }
  }
  const { endpoints, servername } = await resolveEndpoints(flags)
  return {
    urls: new Endpoints(endpoints, 'given', loadClientTls(flags)).urls,
    isLocalMember: false,
    servername,
  }
}

/** Returns the listen URL from the member's config file, if the environment names such a file. */
async function configFileClientUrl(): Promise<string | undefined> {
  if ((musterEnv('CONFIG_FILE') ?? firstEnv('ETCD_CONFIG_FILE')) === undefined) return undefined
  const loaded = (await import('../../../src/server/config/load.ts')).loadConfig([], process.env)
  if ('exit' in loaded) return undefined
  const url = loaded.config.listenClientUrls[0]?.href
  // `muster init` writes [::] to mean both IPv4 and IPv6, but many containers have no ::1. `folder` is set if that command wrote the
  // config.
  return loaded.config.folder === undefined ? url : url?.replace('[::]', '0.0.0.0')
}

/** Returns whether all targets are healthy. Every target is checked, even if one fails. */
async function checkAllTargets(flags: HealthcheckFlags): Promise<boolean> {
  try {
    const targets = await resolveTargets(flags)
    const urls = targets.urls.map((url) =>
      flags.url === undefined ? new URL(`${url}/health`) : new URL('/health', url),
    )
    const tls = urls.some(({ protocol }) => protocol === 'https:') ? tlsOptions(flags, targets) : {}
    const timeoutMs = Math.min(TIMER_MS_MAX, flags.timeout || HEALTH_TIMEOUT_MS)
    const results = urls.map((url) => checkHealth(url, url.protocol === 'https:' ? tls : {}, timeoutMs))
    return (await Promise.all(results)).every((passed) => passed)
  } catch (error) {
    return reportRequestFailure(error)
  }
}

function reportRequestFailure(error: unknown): false {
  report(false, `cannot ask: ${reasonOf(error)}`)
  return false
}

/**
 * Returns the client certificate and the trusted CA. The local member's certificate is verified only if a CA is given. Its address is on
 * this machine, so it cannot be impersonated, and the certificate may well be issued for another name.
 */
function tlsOptions(flags: HealthcheckFlags, { isLocalMember, servername }: HealthTargets): RequestOptions {
  const { caFile, certFile, keyFile } = tlsFilesOf(flags)
  const ca =
    (isLocalMember ? undefined : connectionFileCa(flags)?.ca) ?? (caFile === undefined ? undefined : readPem(caFile))
  // Fall back to the member's own certificate, which is commonly valid for both server and client use.
  const cert = certFile ?? musterEnv('CERT_FILE') ?? firstEnv('ETCD_CERT_FILE')
  const key = keyFile ?? musterEnv('KEY_FILE') ?? firstEnv('ETCD_KEY_FILE')
  const clientOptions = {
    ...(servername === undefined ? {} : { servername }),
    ...(cert === undefined || key === undefined ? {} : { cert: readPem(cert), key: readPem(key) }),
  }
  return isLocalMember && ca === undefined
    ? { ...clientOptions, rejectUnauthorized: false }
    : verifyingOptions({ ...clientOptions, ca })
}

/** Prints one line about the member and returns whether it is healthy. */
async function checkHealth(url: URL, options: RequestOptions, timeoutMs: number): Promise<boolean> {
  try {
    const { status, body } = await get(url, options, timeoutMs)
    const healthy = status === 200 && /"health":\s*"?true"?/.test(body)
    report(healthy, `${redactLogin(url.href)} says ${status} ${body.slice(0, 200)}`)
    printHint(hintForError(body))
    return healthy
  } catch (error) {
    reportRequestFailure(error)
    printHint(hintForError(`${url.origin}: ${reasonOf(error)}`))
    return false
  }
}

function get(
  url: URL,
  options: RequestOptions,
  timeoutMs: number,
): Promise<{ readonly status: number; readonly body: string }> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(Math.ceil(timeoutMs))
    // Loading the module with `import` would cost three times as much, and this command runs every few seconds. See
    // src/client/transport/node-http-transport.ts.
    const { request } = process.getBuiltinModule(url.protocol === 'https:' ? 'node:https' : 'node:http')
    const outgoing = request(url, { ...options, agent: false, signal }, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode ?? 0, body: body.trim() }), reject)
    })
    outgoing.on('error', (error) => reject(signal.aborted ? new Error(`no answer in ${timeoutMs} ms`) : error))
    outgoing.end()
  })
}

function report(healthy: boolean, text: string): void {
  const stream = healthy ? process.stdout : process.stderr
  stream.write(`${healthy ? 'healthy' : 'unhealthy'}: ${text}\n`)
}

/** When a host has several addresses, the reasons are in the inner errors of an `AggregateError`. */
function reasonOf(error: unknown): string {
  if (error instanceof AggregateError) return error.errors.map(reasonOf).join('; ')
  return describeTlsFailure(error) ?? messageOf(error)
}
