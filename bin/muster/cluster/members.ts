/**
 * `muster member`: lists and changes the members of the cluster, as etcdctl does. `promote` and `--wait` are muster's additions.
 */
import type { Command } from 'commander'
import { opensFirstPeerPort } from '../../../src/auth/procedures.ts'
import {
  defaultClientUrl,
  initAddCommand,
  initialClusterOf,
  type JoinedCluster,
  newMemberProblem,
  startCommand,
} from '../../../src/client/cluster/new-member.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { printHint } from '../cli/hints.ts'
import { printLine } from '../cli/output.ts'
import {
  EtcdctlCluster,
  type EtcdctlMember,
  type EtcdctlResponse,
  parseErrorBody,
  parseJson,
} from '../etcdctl/cluster.ts'
import { addCommandGroup, addEtcdctlCommand, etcdctlAction, formatExamples } from '../etcdctl/command.ts'
import { adminCommandError, CommandFailed, ETCDCTL_EXIT, RequestFailed } from '../etcdctl/failures.ts'
import { pathUrl } from '../etcdctl/go-url.ts'
import { addWaitOption, type MemberWaitFlags, NotReadyError, retryWhileNotReady } from './retry.ts'

export const OPEN_PEER_PORT_OPTION = [
  '--allow-open-peer-port',
  'go on although a peer port requires no certificate, as behind a firewall',
] as const

export function addMemberCommands(program: Command): void {
  const member = addCommandGroup(program, 'member', 'list, add, update and remove members')
  addEtcdctlCommand(member, 'list', 'list the members')
    .addHelpText('after', formatExamples('member list'))
    .action(etcdctlAction(list))
  addWaitOption(addEtcdctlCommand(member, 'add', 'add a member; start it afterwards', '<name> <peerURL>'))
    .option(...OPEN_PEER_PORT_OPTION)
    .addHelpText(
      'after',
      formatExamples('member add m4 http://10.0.0.4:2380', 'member add --wait 2m m5 http://10.0.0.5:2380'),
    )
    .action(etcdctlAction(add))
  addWaitOption(
    addEtcdctlCommand(member, 'promote', 'check that a new member votes, or wait until it does', '<memberID>'),
  )
    .addHelpText('after', formatExamples('member promote --wait 5m a8266ecf031671f3'))
    .action(etcdctlAction(promote))
  addWaitOption(addEtcdctlCommand(member, 'remove', 'remove a member permanently', '<memberID>'))
    .addHelpText('after', formatExamples('member remove a8266ecf031671f3'))
    .action(etcdctlAction(remove))
  addEtcdctlCommand(member, 'update', 'change the peer URLs of a member', '<memberID> <peerURLs>')
    .option(...OPEN_PEER_PORT_OPTION)
    .addHelpText('after', formatExamples('member update a8266ecf031671f3 http://10.0.0.9:2380'))
    .action(etcdctlAction(update))
}

async function list(cmd: Command): Promise<void> {
  if (cmd.args.length > 0) throw new CommandFailed(ETCDCTL_EXIT.error, 'No arguments accepted')
  await using cluster = await openCluster(cmd)
  const members = await membersOf(cluster)
  const leader = await leaderOf(cluster)
  for (const { id, name, peerURLs, clientURLs } of members) {
    if (name === '') printLine(`${id}[unstarted]: peerURLs=${peerURLs.join(',')}`)
    else {
      const urls = `peerURLs=${peerURLs.join(',')} clientURLs=${clientURLs.join(',')}`
      printLine(`${id}: name=${name} ${urls} isLeader=${id === leader.id}`)
    }
  }
}

async function add(cmd: Command): Promise<void> {
  const [name = '', url = ''] = cmd.args
  if (cmd.args.length !== 2) throw new CommandFailed(ETCDCTL_EXIT.error, 'Provide a name and a single member peerURL')
  await using cluster = await openCluster(cmd)
  const peerURLs = [parsePeerUrl(url)]
  await refuseFirstOpenPeerPort(cmd, cluster, peerURLs)
  const added = await changeMember(cluster, 'POST', '', [201, 409], {
    body: { peerURLs },
    ...cmd.opts<MemberWaitFlags>(),
  })
  if (added.status !== 201) throw new CommandFailed(ETCDCTL_EXIT.error, parseErrorMessage(added))
  const { id } = parseJson(added.text) as EtcdctlMember
  printLine(`Added member named ${name} with ID ${id} to cluster`)
  const members = await membersOf(cluster)
  const initialCluster = initialClusterOf(members.map((member) => (member.id === id ? { ...member, name } : member)))
  printLine('', `ETCD_NAME=${shellQuote(name)}`)
  printLine(`ETCD_INITIAL_CLUSTER=${shellQuote(initialCluster.join(','))}`)
  printLine('ETCD_INITIAL_CLUSTER_STATE="existing"')
  const settings = await settingsOf(cluster)
  if (settings !== undefined) printHint(startHint({ ...settings, members }, name, peerURLs))
}

/** Undefined for etcd, which has no such route, and whose members start with another command. */
async function settingsOf(cluster: EtcdctlCluster): Promise<JoinedCluster | undefined> {
  try {
    const { status, text } = await cluster.send({ method: 'GET', target: '/muster/v1/cluster' })
    return status === 200 ? (parseJson(text) as JoinedCluster) : undefined
  } catch {
    // The member was added, so the command must not fail for the sake of a hint.
    return undefined
  }
}

function startHint(cluster: JoinedCluster, name: string, peerURLs: readonly string[]): string {
  const member = { name, peerURLs, clientUrl: defaultClientUrl(cluster, peerURLs[0] ?? '') }
  const problem = newMemberProblem(cluster, member)
  if (problem !== undefined) return `before you start it: ${problem}`
  if (cluster.isFromInit === true)
    return `this cluster is from muster init. Write the member's folder with: ${commandLine(initAddCommand(member))}`
  const tls = peerURLs.some((url) => url.startsWith('https:')) ? " and the other members' TLS flags" : ''
  return `start it with an empty data directory${tls}: ${commandLine(startCommand(cluster, member).flat())}`
}

/** Uses double quotes, as etcdctl does, unless they would be unsafe in a shell. */
function shellQuote(text: string): string {
  return /[$`"\\!\p{Cc}]/u.test(text) ? commandLine([text]) : `"${text}"`
}

/** Only checks or waits, because promotion is automatic: muster's members become voters once they have caught up, and etcd's vote at once. */
async function promote(cmd: Command): Promise<void> {
  const [id = ''] = cmd.args
  if (cmd.args.length !== 1) throw new CommandFailed(ETCDCTL_EXIT.error, 'Provide a single member ID')
  await using cluster = await openCluster(cmd)
  try {
    await retryWhileNotReady(cmd.opts<MemberWaitFlags>(), async () => {
      const member = (await cluster.members()).find((each) => each.id === id)
      if (member === undefined) throw new RequestFailed(`Couldn't find a member in the cluster with an ID of ${id}.`)
      const { status, text } = await cluster.send({ method: 'GET', target: '/muster/v1/status' })
      const { learners = [] } = status === 200 ? (parseJson(text) as { readonly learners?: readonly string[] }) : {}
      if (!learners.includes(id)) return
      const reason = member.name === '' ? 'has not been started' : 'has not caught up'
      throw new NotReadyError(`member ${id} does not vote yet: it ${reason}`)
    })
  } catch (error) {
    throw adminCommandError(error)
  }
  printLine(`Member ${id} votes`)
}

async function remove(cmd: Command): Promise<void> {
  const [id = ''] = cmd.args
  if (cmd.args.length !== 1) throw new CommandFailed(ETCDCTL_EXIT.error, 'Provide a single member ID')
  await using cluster = await openCluster(cmd)
  const members = await membersOf(cluster, 'Error while verifying ID against known members: ')
  const hints = members
    .filter(({ name }) => name === id)
    .map((member) => {
      const line = `Found a member named ${member.name}; if this is correct, please use its ID, eg:`
      return `${line}\n\tmuster member remove ${member.id}\n`
    })
  if (!members.some((member) => member.id === id)) {
    throw new CommandFailed(ETCDCTL_EXIT.error, ...hints, `Couldn't find a member in the cluster with an ID of ${id}.`)
  }
  const errorPrefix = `Received an error trying to remove member ${id}: `
  await changeMember(cluster, 'DELETE', id, [204, 410], { errorPrefix, ...cmd.opts<MemberWaitFlags>() })
  printLine(`Removed member ${id} from cluster`)
}

async function update(cmd: Command): Promise<void> {
  const [id = '', urls = ''] = cmd.args
  if (cmd.args.length !== 2) {
    const message = 'Provide an ID and a list of comma separated peerURL'
    throw new CommandFailed(ETCDCTL_EXIT.error, `${message} (0xabcd http://example.com,http://example1.com)`)
  }
  await using cluster = await openCluster(cmd)
  const peerURLs = urls.split(',').map(parsePeerUrl).sort()
  await refuseFirstOpenPeerPort(cmd, cluster, peerURLs)
  const response = await changeMember(cluster, 'PUT', id, [204, 404, 409], { body: { peerURLs } })
  if (response.status !== 204) throw new CommandFailed(ETCDCTL_EXIT.error, parseErrorMessage(response))
  printLine(`Updated member with ID ${id} in cluster`)
}

/**
 * Refuses the cluster's first peer port without certificates, because such a port bypasses authentication. If the cluster already has one,
 * its operator has accepted the risk.
 */
async function refuseFirstOpenPeerPort(
  cmd: Command,
  cluster: EtcdctlCluster,
  peerURLs: readonly string[],
): Promise<void> {
  if (cmd.opts()['allowOpenPeerPort'] === true) return
  if (!opensFirstPeerPort(await membersOf(cluster), peerURLs)) return
  const { status, text } = await cluster.send({ method: 'GET', target: '/v2/auth/enable' }).catch((error: unknown) => {
    throw adminCommandError(error)
  })
  if (status !== 200 || (parseJson(text) as { readonly enabled?: boolean }).enabled !== true) return
  throw new CommandFailed(
    ETCDCTL_EXIT.error,
    'Nothing was changed: this cluster has logins, and any client that reaches a peer URL without TLS could bypass them.',
    'Use an https URL with peer certificates. If a firewall admits only the members to that port, add --allow-open-peer-port.',
  )
}

function openCluster(cmd: Command): Promise<EtcdctlCluster> {
  return EtcdctlCluster.open(cmd.optsWithGlobals<ConnectionFlags>())
}

async function membersOf(cluster: EtcdctlCluster, errorPrefix = ''): Promise<readonly EtcdctlMember[]> {
  try {
    return await cluster.members()
  } catch (error) {
    throw adminCommandError(error, errorPrefix)
  }
}

async function leaderOf(cluster: EtcdctlCluster): Promise<EtcdctlMember> {
  try {
    const { status, text } = await cluster.send({ method: 'GET', target: '/v2/members/leader' })
    if (status !== 200) throw new RequestFailed(`unexpected status code ${status}`)
    return parseJson(text) as EtcdctlMember
  } catch (error) {
    throw adminCommandError(error, 'Failed to get leader:  ')
  }
}

interface ChangeFlags extends MemberWaitFlags {
  /** Sent as JSON. */
  readonly body?: object
  /** Prepended to the error message on failure. */
  readonly errorPrefix?: string
}

/** @param accepted The HTTP statuses that are returned to the caller. Any other status throws. */
async function changeMember(
  cluster: EtcdctlCluster,
  method: 'POST' | 'PUT' | 'DELETE',
  id: string,
  accepted: readonly number[],
  { body, errorPrefix = '', ...flags }: ChangeFlags,
): Promise<EtcdctlResponse> {
  try {
    const json = body === undefined ? {} : { body: JSON.stringify(body), json: true }
    const reply = await retryWhileNotReady(flags, () =>
      cluster.send({ method, target: pathUrl('members', id), ...json }),
    )
    if (!accepted.includes(reply.status)) throw new RequestFailed(`unexpected status code ${reply.status}`)
    return reply
  } catch (error) {
    throw adminCommandError(error, errorPrefix)
  }
}

/** Extracts the message from an error response of the members or auth API. @throws RequestFailed if the response is not JSON. */
export function parseErrorMessage(response: EtcdctlResponse): string {
  return (parseErrorBody(response) as { readonly message?: string } | null)?.message ?? ''
}

/** Validates a peer URL. @throws CommandFailed if it is invalid. */
function parsePeerUrl(text: string): string {
  const url = text.trim()
  const [, scheme = '', host = '', rest = ''] = /^(?:([a-z][\w+.-]*):)?(?:\/\/([^/?#]*))?(.*)$/is.exec(url) ?? []
  const [port] = /:[^:\]]*$/.exec(host) ?? [':']
  if (!/^:\d*$/.test(port)) {
    throw new CommandFailed(
      ETCDCTL_EXIT.error,
      `parse ${JSON.stringify(url)}: invalid port ${JSON.stringify(port)} after host`,
    )
  }
  if (host.includes(' ')) {
    throw new CommandFailed(ETCDCTL_EXIT.error, `parse ${JSON.stringify(url)}: invalid character " " in host name`)
  }
  if (!/^(https?|unixs?)$/.test(scheme)) {
    throw new CommandFailed(ETCDCTL_EXIT.error, `URL scheme must be http, https, unix, or unixs: ${url}`)
  }
  if (!/^(\[[^\]]*\]|[^:[\]]*):[^:]*$/.test(host)) {
    throw new CommandFailed(ETCDCTL_EXIT.error, `URL address does not have the form "host:port": ${url}`)
  }
  if (rest.startsWith('/')) throw new CommandFailed(ETCDCTL_EXIT.error, `URL must not contain a path: ${url}`)
  return url
}
