/**
 * `muster token`: credentials for programs.
 *
 * Owns: its flags and output. The token alone goes to standard output, so that a script can take it. It leaves the rights
 * of existing users and roles as they are.
 */

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import type { AccessJson, TokenJson } from '../../../src/api.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { connectionText, readConnection } from '../../../src/client/transport/connection-file.ts'
import { withFiles } from '../../../src/client/transport/credentials.ts'
import { isTokenExpiring } from '../../../src/platform/expiry.ts'
import { printable } from '../../../src/platform/printable.ts'
import { Draft, replaceFile } from '../../../src/platform/replace-file.ts'
import { wholeSeconds } from '../cli/connection.ts'
import { EXIT, say } from '../cli/exit.ts'
import { collect } from '../cli/go-values.ts'
import { print, timeText, withClient } from '../config/run.ts'
import { ask, askForAccess } from './access-api.ts'

export interface TokenFlags {
  readonly ttl?: number
  readonly note?: string
  readonly out?: string
  readonly role?: readonly string[]
}

const TTL_SECONDS_MAX = 100 * 365 * 86_400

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
    .option('--role <ROLE>', 'if USER does not exist, create it with this role; may be repeated', collect)
    .addHelpText('after', ADD_HELP)
    .action((user: string, flags: TokenFlags) =>
      withClient(add, (client, options) =>
        addToken(client, options, user, flags, flags.role && { users: [{ user, roles: flags.role }], roles: [] }),
      ),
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
  access: AccessJson | undefined,
): Promise<number> {
  // First: a token that cannot be saved is lost.
  if (out !== undefined && existsSync(out)) readConnection(out)
  if (out !== undefined) await (await Draft.open(out))[Symbol.asyncDispose]()
  if (access !== undefined) await addIfMissing(client, user, access)
  const { token, id, expiration } = await ask<TokenJson & { token: string }>(client, 'POST', 'tokens', {
    user,
    ttl,
    note,
  })
  if (out === undefined) print([token])
  else await replaceFile(out, connectionText({ endpoints, ca: withFiles(tls).ca, token }))
  const life = expiration === undefined ? '' : `, valid until ${timeText(expiration)},`
  say(`the token ${id} of ${user}${life} ${out === undefined ? 'is shown only this once' : `is in ${out}`}`)
  if (user === 'root' && out !== undefined) await (await import('../init/root-token.ts')).passOnRootToken(out)
  const { text } = await client.request('GET', '/v2/auth/enable')
  if (text.includes('false')) say('authentication is disabled, so everybody may do everything: see muster auth enable')
  return EXIT.done
}

async function addIfMissing(client: ClusterClient, user: string, access: AccessJson): Promise<void> {
  const { changes } = await askForAccess(client, { ...access, dryRun: true })
  const lacking = changes.find(({ action, gains }) => action === 'changed' && gains.length > 0)
  if (lacking !== undefined) {
    throw new RangeError(
      `the ${lacking.kind} ${lacking.name} exists without ${lacking.gains[0]}: grant that, or run muster token add ${user} to use it as it is`,
    )
  }
  const isNew = (kind: string, name: string): boolean =>
    changes.some((change) => change.kind === kind && change.name === name && change.action === 'added')
  const users = access.users.filter((one) => isNew('user', one.user))
  const roles = access.roles.filter(({ role }) => isNew('role', role))
  if (users.length + roles.length > 0) await askForAccess(client, { users, roles })
}

async function show(client: ClusterClient, user: string | undefined, isJson = false): Promise<number> {
  const query = user === undefined ? '' : `?${new URLSearchParams({ user })}`
  const { tokens } = await ask<{ tokens: readonly TokenJson[] }>(client, 'GET', `tokens${query}`)
  if (isJson) print(tokens.map((token) => JSON.stringify(token)))
  else {
    const width = tokens.reduce((most, token) => Math.max(most, token.user.length), 'USER'.length)
    const line = (id: string, name: string, created: string, end: string, note = ''): string =>
      printable([id.padEnd(16), name.padEnd(width), created.padEnd(23), end.padEnd(23), note].join('  ').trimEnd())
    const endOf = (time?: string): string =>
      time === undefined ? 'never' : Date.parse(time) <= Date.now() ? 'expired' : timeText(time)
    print([
      line('ID', 'USER', 'CREATED', 'EXPIRES', 'NOTE'),
      ...tokens.map((token) =>
        line(token.id, token.user, timeText(token.created), endOf(token.expiration), token.note),
      ),
    ])
    for (const { id, user, created, expiration = '' } of tokens) {
      if (isTokenExpiring({ fromMs: Date.parse(created), toMs: Date.parse(expiration) }, Date.now()))
        say(`the token ${id} of ${user} expires soon: add another, and then revoke this one`)
    }
  }
  return EXIT.done
}
