/**
 * `muster token`: manages credentials for programs.
 *
 * Only the token is printed on standard output, so that a script can capture it. The permissions of existing users and roles are never
 * changed.
 */

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import type { AccessChangeJson, AccessJson, TokenJson } from '../../../src/api.ts'
import { hashToken, tokenIdOf } from '../../../src/auth/token-text.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { LOOPBACK } from '../../../src/client/failover/endpoints.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { formatConnectionFile, readConnectionFile } from '../../../src/client/transport/connection-file.ts'
import { loadTlsFiles } from '../../../src/client/transport/credentials.ts'
import { isTokenExpiring } from '../../../src/platform/expiry.ts'
import { printable } from '../../../src/platform/printable.ts'
import { DraftFile, replaceFile } from '../../../src/platform/replace-file.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { wholeSeconds } from '../cli/connection.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { collectRepeated } from '../cli/go-values.ts'
import { formatTable, write } from '../cli/output.ts'
import { formatTime, printLines, withClient } from '../config/shared.ts'
import { postAccess, requestJson } from './access-api.ts'

export interface TokenFlags {
  readonly ttl?: number
  readonly note?: string
  /** The path of a connection file to write the token to, instead of printing it. */
  readonly out?: string
  /** Keep the token in `out` if it is still valid. */
  readonly ifMissing?: boolean
  readonly role?: readonly string[]
}

type KnownToken = TokenJson & { readonly token: string }

/** With `at least`, an existing user may have additional roles. */
type RoleMatch = 'exactly' | 'at least'

const TTL_SECONDS_MAX = 100 * 365 * 86_400
/** Each retry means that another client has changed users, roles or tokens concurrently. */
const ATTEMPTS_MAX = 200

const ADD_HELP = `
The token is shown once. It works as a Bearer token, as Consul's token, and as the password of its user.
Built-in roles: muster:discovery finds services, muster:monitor reads metrics too, muster:backup saves snapshots.

Examples:
  muster token add shop --out shop.json
  muster token add prometheus --role muster:monitor > prometheus.token
  muster token add ann --ttl 8h`

export function addTokenCommands(program: Command): void {
  const token = program.command('token').description('make, list and revoke tokens')
  const add = withTokenOptions(token.command('add'))
    .description('make a token for a user')
    .argument('<USER>', 'the user that the token logs in as')
    .option(
      '--role <ROLE>',
      'create USER with this role; if USER exists, it must have exactly these roles; may be repeated',
      collectRepeated,
    )
    .addHelpText('after', ADD_HELP)
    .action((user: string, flags: TokenFlags) =>
      withClient(add, (client, options) => {
        const access = flags.role && { users: [{ user, roles: flags.role }], roles: [] }
        return addToken(client, options, user, flags, access && (() => addIfMissing(client, access, 'exactly')))
      }),
    )
  const list = token
    .command('list')
    .description('list the tokens of all users, or of one')
    .argument('[USER]', 'only those of this user')
    .option('--json', 'print one line of JSON for each token')
    .addHelpText('after', '\nExamples:\n  muster token list\n  muster token list shop --json')
    .action((user: string | undefined, { json }: { json?: boolean }) =>
      withClient(list, (client) => listTokens(client, user, json)),
    )
  const revoke = token
    .command('revoke')
    .description('revoke a token, and close the watches that use it')
    .argument('<ID>', 'the id that muster token list shows')
    .addHelpText('after', '\nExamples:\n  muster token revoke 3f9a1c0d5e7b2a64')
    .action((id: string) =>
      withClient(revoke, async (client) => {
        // If the user passed the token instead of its id, the token would end up in a URL and then in logs.
        if (!/^[0-9a-f]{16}$/.test(id))
          throw new RangeError('expected the id of a token, which has 16 hex digits: see muster token list')
        const { user } = await requestJson<TokenJson>(client, 'DELETE', `tokens/${id}`)
        printLines([printable(`Revoked the token ${id} of ${user}.`)])
        return EXIT.done
      }),
    )
}

export function withTokenOptions(command: Command): Command {
  return command
    .option('--out <FILE>', 'write a connection file with the token, instead of printing it')
    .option('--if-missing', 'with --out: keep the token in FILE if it is still valid for this user')
    .option(
      '--ttl <DURATION>',
      'how long the token is valid, such as 30d (default: until it is revoked)',
      wholeSeconds(1, TTL_SECONDS_MAX),
    )
    .option('--note <TEXT>', 'a note on its purpose, shown by muster token list')
    .hook('preAction', () => {
      const { ifMissing, out } = command.opts<TokenFlags>()
      if (ifMissing === true && out === undefined) command.error('error: --if-missing needs --out FILE')
    })
}

/** With a connection file, endpoints on the loopback are a tunnel, such as that of ssh or kubectl. No other machine has that. */
function endpointsForOthers({ endpoints, tls }: ClientOptions): readonly string[] {
  const file = tls?.connectionFile
  return file !== undefined && endpoints.every((url) => LOOPBACK.test(url))
    ? readConnectionFile(file).endpoints
    : endpoints
}

export async function addToken(
  client: ClusterClient,
  options: ClientOptions,
  user: string,
  { ttl, note, out, ifMissing }: TokenFlags,
  addUser: (() => Promise<void>) | undefined,
): Promise<number> {
  const { tls = {} } = options
  const endpoints = endpointsForOthers(options)
  // Check the output file first, because a token that cannot be saved is lost.
  const saved = out !== undefined && existsSync(out) ? readConnectionFile(out).token : undefined
  if (out !== undefined) await (await DraftFile.open(out))[Symbol.asyncDispose]()
  await addUser?.()
  const kept = ifMissing === true && saved !== undefined ? await findValidToken(client, user, saved) : undefined
  const { token, id, expiration } =
    kept ?? (await requestJson<KnownToken>(client, 'POST', 'tokens', { user, ttl, note }))
  // The file of a kept token is written too, since the endpoints or the CA may have changed.
  if (out === undefined) printLines([token])
  else await replaceFile(out, formatConnectionFile({ endpoints, ca: loadTlsFiles(tls).ca, token }))
  const validity = expiration === undefined ? '' : `, valid until ${formatTime(expiration)},`
  const place = out === undefined ? 'is shown only this once' : `${kept === undefined ? 'is' : 'stays'} in ${out}`
  printNotice(`the token ${id} of ${user}${validity} ${place}`)
  if (user === 'root' && out !== undefined)
    await (await import('../init/run.ts')).propagateRootToken(out, { client, options })
  const { text } = await client.request('GET', '/v2/auth/enable')
  if (text.includes('false'))
    printNotice('authentication is disabled, so everybody may do everything: see muster auth enable')
  return EXIT.done
}

async function findValidToken(client: ClusterClient, user: string, token: string): Promise<KnownToken | undefined> {
  const found = (await fetchTokens(client, user)).find(({ id }) => id === tokenIdOf(hashToken(token)))
  return found === undefined || hasExpired(found.expiration) ? undefined : { ...found, token }
}

function hasExpired(expiration: string | undefined): boolean {
  return expiration !== undefined && Date.parse(expiration) <= Date.now()
}

/**
 * Adds the user and the roles of `access` if they are missing, and never changes existing ones. A token has all permissions of its user, so
 * an existing user must match.
 *
 * @param optional A permission that an existing role may lack.
 */
export async function addIfMissing(
  client: ClusterClient,
  access: AccessJson,
  match: RoleMatch,
  optional?: string,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const { index, changes } = await postAccess(client, { ...access, dryRun: true })
    const changeOf = (kind: string, name: string): AccessChangeJson | undefined =>
      changes.find((change) => change.kind === kind && change.name === name)
    const users = access.users.filter(({ user }) => changeOf('user', user)?.action === 'added')
    const roles = access.roles.filter(({ role }) => changeOf('role', role)?.action === 'added')
    const mismatch = describeMismatch(access, changeOf, match, optional)
    if (mismatch !== undefined) {
      const command = commandLine(['muster', 'token', 'add', ...access.users.map(({ user }) => user)])
      throw new RangeError(`${mismatch}, or run ${command} to use it as it is`)
    }
    if (users.length + roles.length === 0) return
    try {
      // `prevIndex` prevents overwriting a user that another client has added meanwhile.
      await postAccess(client, { users, roles, prevIndex: index })
      return
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 412 || attempt === ATTEMPTS_MAX) throw error
    }
  }
}

function describeMismatch(
  { users, roles }: AccessJson,
  changeOf: (kind: string, name: string) => AccessChangeJson | undefined,
  match: RoleMatch,
  optional: string | undefined,
): string | undefined {
  for (const { user } of users) {
    const { action, gains = [], losses = [] } = changeOf('user', user) ?? {}
    if (action === 'added') continue
    // The user may still list a deleted role. Recreating that role would give its permissions to the user's old tokens.
    const added = roles.filter(({ role }) => changeOf('role', role)?.action === 'added')
    const [missing] = [...gains, ...added.map(({ role }) => `role ${role}`)]
    if (missing !== undefined) return `the user ${user} exists without ${missing}: grant that`
    if (match === 'exactly' && losses.length > 0)
      return `the user ${user} also has ${losses.join(', ')}, and so would its token: choose another name`
  }
  for (const { role } of roles) {
    const { action, gains = [] } = changeOf('role', role) ?? {}
    const missing = gains.find((gain) => gain !== optional)
    if (action === 'changed' && missing !== undefined) return `the role ${role} exists without ${missing}: grant that`
  }
  return undefined
}

async function fetchTokens(client: ClusterClient, user: string | undefined): Promise<readonly TokenJson[]> {
  const query = user === undefined ? '' : `?${new URLSearchParams({ user })}`
  return (await requestJson<{ tokens: readonly TokenJson[] }>(client, 'GET', `tokens${query}`)).tokens
}

async function listTokens(client: ClusterClient, user: string | undefined, isJson = false): Promise<number> {
  const tokens = await fetchTokens(client, user)
  if (isJson) printLines(tokens.map((token) => JSON.stringify(token)))
  else {
    const formatExpiry = (time?: string): string =>
      time === undefined ? 'never' : hasExpired(time) ? 'expired' : formatTime(time)
    const rows = tokens.map(({ id, user, created, expiration, note = '' }) => [
      id,
      user,
      formatTime(created),
      formatExpiry(expiration),
      note,
    ])
    write(formatTable([['ID', 'USER', 'CREATED', 'EXPIRES', 'NOTE'], ...rows]))
    for (const { id, user, created, expiration = '' } of tokens) {
      if (isTokenExpiring({ fromMs: Date.parse(created), toMs: Date.parse(expiration) }, Date.now()))
        printNotice(`the token ${id} of ${user} expires soon: add another, and then revoke this one`)
    }
  }
  return EXIT.done
}
