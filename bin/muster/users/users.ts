/**
 * `muster user`: users and their roles, as etcdctl does it.
 *
 * Owns: the seven commands, their flags and sentences. Leaves to others: asking for passwords (password).
 */

import process from 'node:process'
import type { Command } from 'commander'
import { CREATE_ONLY, rightsOf, userExists } from '../../../src/auth/procedures.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { collect } from '../cli/go-values.ts'
import { printLine } from '../cli/output.ts'
import { askPassword } from '../cli/password.ts'
import { acting, command, examples, group } from '../etcdctl/command.ts'
import { CommandFailed, STATUS } from '../etcdctl/failures.ts'
import { AuthApi } from './auth-api.ts'

interface UserFlags extends ConnectionFlags {
  readonly roles?: readonly string[]
  readonly dataDir?: string
}

interface UserJson {
  readonly user?: string
  /** Names, or whole roles. */
  readonly roles?: readonly (string | { readonly role: string })[] | null
}

/** Adds the commands. */
export function addUserCommands(program: Command): void {
  const user = group(program, 'user', 'manage users, their passwords and their roles')
  command(user, 'add', 'add a user; prompts for the password', '<user>')
    .addHelpText('after', examples('user add ann', 'user add ann:PASSWORD'))
    .action(acting(add))
  command(user, 'get', 'show a user and its roles', '<user>')
    .addHelpText('after', examples('user get ann'))
    .action(acting(get))
  command(user, 'list', 'list all users').addHelpText('after', examples('user list')).action(acting(list))
  command(user, 'remove', 'remove a user and revoke its tokens', '<user>')
    .addHelpText('after', examples('user remove ann'))
    .action(acting(remove))
  command(user, 'grant', 'grant roles to a user', '<user>')
    .option('--roles <ROLE>', 'a role; may be repeated', collect)
    .addHelpText('after', examples('user grant ann --roles reader --roles writer'))
    .action(acting((made) => changeRoles(made, 'grant')))
  command(user, 'revoke', 'revoke roles from a user', '<user>')
    .option('--roles <ROLE>', 'a role; may be repeated', collect)
    .addHelpText('after', examples('user revoke ann --roles writer'))
    .action(acting((made) => changeRoles(made, 'revoke')))
  command(user, 'passwd', 'change the password of a user; prompts for it', '<user>')
    .option('--data-dir <DIR>', 'reset a lost root password through the data directory of a member on this machine')
    .addHelpText(
      'after',
      examples('user passwd ann', '-u ann user passwd ann', 'user passwd root --data-dir /var/lib/musterd'),
    )
    .action(acting(changePassword))
}

async function add(made: Command): Promise<void> {
  const given = nameIn(made)
  await using api = await AuthApi.open(made)
  const colon = given.indexOf(':')
  const user = colon < 0 ? given : given.slice(0, colon)
  if (await userExists(api, user)) {
    const cure = commandLine(['muster', 'user', 'passwd', user])
    throw new CommandFailed(STATUS.wrong, `User ${user} already exists. To change its password, run: ${cure}`)
  }
  const password = colon < 0 ? await askPassword('New password: ', process.stdout) : given.slice(colon + 1)
  await api.request('PUT', ['users', user], named(user, password), CREATE_ONLY)
  printLine(`User ${user} created`)
}

async function get(made: Command): Promise<void> {
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  const { user = '', roles } = (await api.request('GET', ['users', name])) as UserJson
  // etcdctl tries them as names first, and an empty name stays for each that is a whole role. Scripts that cut lines by blanks know.
  const empty = (roles ?? []).filter((role) => typeof role !== 'string').map(() => '')
  const names = (roles ?? []).map((role) => (typeof role === 'string' ? role : role.role))
  printLine(`User: ${user}`, `Roles: ${[...empty, ...names].join(' ')}`)
}

async function list(made: Command): Promise<void> {
  if (made.args.length > 0) throw new CommandFailed(STATUS.wrong, 'No arguments accepted')
  await using api = await AuthApi.open(made)
  const { users } = (await api.request('GET', ['users'])) as { readonly users?: readonly UserJson[] | null }
  for (const { user = '' } of users ?? []) printLine(user)
}

async function remove(made: Command): Promise<void> {
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  await api.request('DELETE', ['users', name])
  printLine(`User ${name} removed`)
}

async function changeRoles(made: Command, verb: 'grant' | 'revoke'): Promise<void> {
  const { roles = [] } = made.opts<UserFlags>()
  if (roles.length === 0) throw new CommandFailed(STATUS.wrong, 'No roles specified; please use `--roles`')
  const name = nameIn(made)
  await using api = await AuthApi.open(made)
  // The server would grant a role that does not exist, and the user would get whichever role is given that name later.
  for (const role of verb === 'grant' && (await userExists(api, name)) ? roles : []) {
    if ((await rightsOf(api, role)) === undefined)
      throw new CommandFailed(STATUS.wrong, `Role ${role} does not exist: create it first with muster role add`)
  }
  await api.changeUser(name, { user: name, roles: null, [verb]: roles })
  printLine(`User ${name} updated`)
}

async function changePassword(made: Command): Promise<void> {
  const name = nameIn(made)
  const { dataDir } = made.opts<UserFlags>()
  if (dataDir !== undefined) {
    const { replaceLostPassword } = await import('./lost-password.ts')
    await replaceLostPassword(name, dataDir)
    return
  }
  await using api = await AuthApi.open(made)
  const password = await askPassword('New password: ', process.stdout)
  await api.changeUser(name, named(name, password)).catch(async (error: unknown) => {
    // The v2 API lets only root change a password.
    const isDenied = api.statusOf(error) === 401
    if (!isDenied || !(await api.changeOwnPassword(name, password))) throw error
  })
  printLine('Password updated')
}

/** An empty password is left out: the server refuses a user without one. */
function named(user: string, password: string): object {
  return { user, ...(password === '' ? {} : { password }), roles: null }
}

function nameIn(made: Command): string {
  const [name] = made.args
  if (name === undefined || made.args.length !== 1) {
    throw new CommandFailed(STATUS.wrong, 'Please provide a username')
  }
  return name
}
