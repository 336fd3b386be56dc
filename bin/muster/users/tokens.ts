/**
 * `muster token`: credentials for programs.
 *
 * Owns: its flags and output. The token alone goes to standard output, so that a script can take it. It leaves the rights
 * of existing users and roles as they are.
 */

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import type { AccessChangeJson, AccessJson, TokenJson } from '../../../src/api.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { connectionText, readConnection } from '../../../src/client/transport/connection-file.ts'
import { loadTlsFiles } from '../../../src/client/transport/credentials.ts'
import { isTokenExpiring } from '../../../src/platform/expiry.ts'
import { printable } from '../../../src/platform/printable.ts'
import { DraftFile, replaceFile } from '../../../src/platform/replace-file.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { wholeSeconds } from '../cli/connection.ts'
import { EXIT, say } from '../cli/exit.ts'
import { collect } from '../cli/go-values.ts'
import { columns, write } from '../cli/output.ts'
import { print, timeText, withClient } from '../config/run.ts'
import { ask, askForAccess } from './access-api.ts'

export interface TokenFlags {
  readonly ttl?: number
  readonly note?: string
  readonly out?: string
  readonly role?: readonly string[]
}

/** `at least`: an existing user may have been given further roles. */
type RoleMatch = 'exactly' | 'at least'

const TTL_SECONDS_MAX = 100 * 365 * 86_400
/** Each further attempt means that somebody else has changed access meanwhile. */
const ATTEMPTS_MAX = 200

const ADD_HELP = `
The token is shown once. It works as a Bearer token, as Consul's token, and as the password of its user.
Built-in roles: muster:discovery finds services, muster:monitor reads metrics too, muster:backup saves snapshots.

Examples:
  muster token add shop --out shop.json
  muster token add prometheus --role muster:monitor > prometheus.token
  muster token add ann --ttl 8h`

/** Adds the command. */
export function addTokenCommands(program: Command): void {
  const token = program.command('token').description('make, list and revoke tokens')
  const add = withTokenOptions(token.command('add'))
    .description('make a token for a user')
    .argument('<USER>', 'the user that the token logs in as')
    .option(
      '--role <ROLE>',
      'create USER with this role; if USER exists, it must have exactly these roles; may be repeated',
      collect,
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
      withClient(list, (client) => show(client, user, json)),
    )
  const revoke = token
    .command('revoke')
    .description('revoke a token, and close the watches that use it')
    .argument('<ID>', 'the id that muster token list shows')
    .addHelpText('after', '\nExamples:\n  muster token revoke 3f9a1c0d5e7b2a64')
    .action((id: string) =>
      withClient(revoke, async (client) => {
        // A token in its place would get into a URL, and from there into logs.
        if (!/^[0-9a-f]{16}$/.test(id))
          throw new RangeError('expected the id of a token, which has 16 hex digits: see muster token list')
        const { user } = await ask<TokenJson>(client, 'DELETE', `tokens/${id}`)
        print([printable(`Revoked the token ${id} of ${user}.`)])
        return EXIT.done
      }),
    )
}

export function withTokenOptions(command: Command): Command {
  return command
    .option('--out <FILE>', 'write a connection file with the token, instead of printing it')
    .option(
      '--ttl <DURATION>',
      'how long the token is valid, such as 30d (default: until it is revoked)',
      wholeSeconds(1, TTL_SECONDS_MAX),
    )
    .option('--note <TEXT>', 'a note on its purpose, shown by muster token list')
}

export async function addToken(
  client: ClusterClient,
  { endpoints, tls = {} }: ClientOptions,
  user: string,
  { ttl, note, out }: TokenFlags,
  addUser: (() => Promise<void>) | undefined,
): Promise<number> {
  // First: a token that cannot be saved is lost.
  if (out !== undefined && existsSync(out)) readConnection(out)
  if (out !== undefined) await (await DraftFile.open(out))[Symbol.asyncDispose]()
  await addUser?.()
  const { token, id, expiration } = await ask<TokenJson & { token: string }>(client, 'POST', 'tokens', {
    user,
    ttl,
    note,
  })
  if (out === undefined) print([token])
  else await replaceFile(out, connectionText({ endpoints, ca: loadTlsFiles(tls).ca, token }))
  const life = expiration === undefined ? '' : `, valid until ${timeText(expiration)},`
  say(`the token ${id} of ${user}${life} ${out === undefined ? 'is shown only this once' : `is in ${out}`}`)
  if (user === 'root' && out !== undefined) await (await import('../init/root-token.ts')).passOnRootToken(out)
  const { text } = await client.request('GET', '/v2/auth/enable')
  if (text.includes('false')) say('authentication is disabled, so everybody may do everything: see muster auth enable')
  return EXIT.done
}

/**
 * Adds the user and the roles of `access`, and changes none that exist. A token has all rights of its user, so an existing user has to match.
 */
export async function addIfMissing(client: ClusterClient, access: AccessJson, match: RoleMatch): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const { index, changes } = await askForAccess(client, { ...access, dryRun: true })
    const changeOf = (kind: string, name: string): AccessChangeJson | undefined =>
      changes.find((change) => change.kind === kind && change.name === name)
    const users = access.users.filter(({ user }) => changeOf('user', user)?.action === 'added')
    const roles = access.roles.filter(({ role }) => changeOf('role', role)?.action === 'added')
    const mismatch = mismatchOf(access, changeOf, match)
    if (mismatch !== undefined) {
      const command = commandLine(['muster', 'token', 'add', ...access.users.map(({ user }) => user)])
      throw new RangeError(`${mismatch}, or run ${command} to use it as it is`)
    }
    if (users.length + roles.length === 0) return
    try {
      // With the index, so that a user whom somebody has added meanwhile is not overwritten.
      await askForAccess(client, { users, roles, prevIndex: index })
      return
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 412 || attempt === ATTEMPTS_MAX) throw error
    }
  }
}

function mismatchOf(
  { users, roles }: AccessJson,
  changeOf: (kind: string, name: string) => AccessChangeJson | undefined,
  match: RoleMatch,
): string | undefined {
  for (const { user } of users) {
    const { action, gains = [], losses = [] } = changeOf('user', user) ?? {}
    if (action === 'added') continue
    // The user may still name a deleted role, which must not return to its old tokens.
    const added = roles.filter(({ role }) => changeOf('role', role)?.action === 'added')
    const [lacking] = [...gains, ...added.map(({ role }) => `role ${role}`)]
    if (lacking !== undefined) return `the user ${user} exists without ${lacking}: grant that`
    if (match === 'exactly' && losses.length > 0)
      return `the user ${user} also has ${losses.join(', ')}, and so would its token: choose another name`
  }
  for (const { role } of roles) {
    const { action, gains = [] } = changeOf('role', role) ?? {}
    if (action === 'changed' && gains.length > 0) return `the role ${role} exists without ${gains[0]}: grant that`
  }
  return undefined
}

async function show(client: ClusterClient, user: string | undefined, isJson = false): Promise<number> {
  const query = user === undefined ? '' : `?${new URLSearchParams({ user })}`
  const { tokens } = await ask<{ tokens: readonly TokenJson[] }>(client, 'GET', `tokens${query}`)
  if (isJson) print(tokens.map((token) => JSON.stringify(token)))
  else {
    const endOf = (time?: string): string =>
      time === undefined ? 'never' : Date.parse(time) <= Date.now() ? 'expired' : timeText(time)
    const rows = tokens.map(({ id, user, created, expiration, note = '' }) => [
      id,
      user,
      timeText(created),
      endOf(expiration),
      note,
    ])
    write(columns([['ID', 'USER', 'CREATED', 'EXPIRES', 'NOTE'], ...rows]))
    for (const { id, user, created, expiration = '' } of tokens) {
      if (isTokenExpiring({ fromMs: Date.parse(created), toMs: Date.parse(expiration) }, Date.now()))
        say(`the token ${id} of ${user} expires soon: add another, and then revoke this one`)
    }
  }
  return EXIT.done
}
