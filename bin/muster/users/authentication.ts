/**
 * `muster auth`: enables and disables authentication. Unlike etcdctl, `enable` also revokes the guest role's access to all keys, and
 * refuses while a peer port is unprotected.
 */
import type { Command } from 'commander'
import {
  fetchRolePermissions,
  membersWithOpenPeerPort,
  revokeFullGuestAccess,
  userExists,
} from '../../../src/auth/procedures.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { printHint } from '../cli/hints.ts'
import { printLine } from '../cli/output.ts'
import { OPEN_PEER_PORT_OPTION } from '../cluster/members.ts'
import { addCommandGroup, addEtcdctlCommand, etcdctlAction, formatExamples } from '../etcdctl/command.ts'
import { CommandFailed, ETCDCTL_EXIT } from '../etcdctl/failures.ts'
import { AuthApi } from './auth-api.ts'

interface EnableFlags {
  readonly keepGuestAccess?: boolean
  readonly allowOpenPeerPort?: boolean
}

const ENABLE_HELP = `
Clients that do not log in lose their access to the keys. Only narrower permissions that you gave the role guest stay.
${formatExamples('user add root', 'auth enable')}`

export function addAuthCommands(program: Command): void {
  const auth = addCommandGroup(program, 'auth', 'enable or disable authentication')
  addEtcdctlCommand(auth, 'enable', 'enable authentication; the user root must exist')
    .option(
      '--keep-guest-access',
      'leave the role guest as it is; if there is none, guests may read and write all keys',
    )
    .option(...OPEN_PEER_PORT_OPTION)
    .addHelpText('after', ENABLE_HELP)
    .action(etcdctlAction(enable))
  addEtcdctlCommand(auth, 'disable', 'disable authentication: every client may do everything')
    .addHelpText('after', formatExamples('-u root auth disable'))
    .action(etcdctlAction(disable))
}

async function enable(cmd: Command): Promise<void> {
  if (cmd.args.length > 0) throw new CommandFailed(ETCDCTL_EXIT.error, 'No arguments accepted')
  const { keepGuestAccess = false, allowOpenPeerPort = false } = cmd.opts<EnableFlags>()
  await using api = await AuthApi.open(cmd)
  // The server also refuses in these two cases, but by then the guest role would have been changed.
  if (!(await userExists(api, 'root')))
    throw new CommandFailed(ETCDCTL_EXIT.error, 'auth: No root user available, please create one')
  const { enabled } = (await api.request('GET', ['enable'])) as { readonly enabled?: boolean }
  if (enabled === true) throw new CommandFailed(ETCDCTL_EXIT.error, 'auth: already enabled')
  if (!allowOpenPeerPort) await refuseOpenPeerPorts(api)
  const hasRevoked = !keepGuestAccess && (await revokeFullGuestAccess(api))
  if (hasRevoked) printHint('the role guest has lost its access to all keys; --keep-guest-access would have kept it')
  // Read the role first, because once authentication is enabled only root may read roles.
  const { read, write } =
    (await fetchRolePermissions(api, 'guest')) ?? (keepGuestAccess ? { read: ['/*'], write: ['/*'] } : {})
  await api.request('PUT', ['enable'])
  printLine('Authentication Enabled')
  for (const path of new Set([...(write ?? []), ...(read ?? [])])) {
    const verbs = [...(read?.includes(path) ? ['read'] : []), ...(write?.includes(path) ? ['write'] : [])]
    const fixCommand = commandLine([
      'muster',
      '-u',
      'root',
      'role',
      'revoke',
      'guest',
      '--path',
      path,
      `--${verbs.join('')}`,
    ])
    printHint(
      `guests (clients that do not log in) may still ${verbs.join(' and ')} ${path}. To stop that: ${fixCommand}`,
    )
  }
}

async function refuseOpenPeerPorts(api: AuthApi): Promise<void> {
  const open = membersWithOpenPeerPort(await api.peerPorts())
  if (open.length === 0) return
  throw new CommandFailed(
    ETCDCTL_EXIT.error,
    `Authentication was not enabled: the peer port of ${open.join(', ')} requires no certificate, so any client that reaches it could bypass every login.`,
    'Require peer certificates (muster init --adopt sets them up), or let a single member listen for peers on loopback only.',
    'If a firewall or a private network admits only the members to that port, add --allow-open-peer-port.',
  )
}

async function disable(cmd: Command): Promise<void> {
  if (cmd.args.length > 0) throw new CommandFailed(ETCDCTL_EXIT.error, 'No arguments accepted')
  await using api = await AuthApi.open(cmd)
  await api.request('DELETE', ['enable'])
  printLine('Authentication Disabled')
}
