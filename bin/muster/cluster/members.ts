/**
 * `muster member`: who is in the cluster, and changing it, as etcdctl does it.
 *
 * Owns: the commands, their flags and sentences. `promote` and `--wait` are muster's own.
 */
import type { Command } from 'commander'
import { membersWithOpenPeerPort } from '../../../src/auth/procedures.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { printLine } from '../cli/output.ts'
import { Cluster, type Member, parseJson } from '../etcdctl/cluster.ts'
import { acting, command, examples, group } from '../etcdctl/command.ts'
import { AskFailed, CommandFailed, plain, STATUS } from '../etcdctl/failures.ts'
import { pathUrl } from '../etcdctl/go-url.ts'
import { NotYet, retrying, type WaitFlags, withWait } from './retry.ts'

export const OPEN_PEER_PORT_OPTION = [
  '--allow-open-peer-port',
  'go on although a peer port requires no certificate, as behind a firewall',
] as const

/** Adds the commands. */
export function addMemberCommands(program: Command): void {
  const member = group(program, 'member', 'list, add, update and remove members')
  command(member, 'list', 'list the members').addHelpText('after', examples('member list')).action(acting(list))
  withWait(command(member, 'add', 'add a member; start it afterwards', '<name> <peerURL>'))
    .option(...OPEN_PEER_PORT_OPTION)
    .addHelpText(
      'after',
      examples('member add m4 http://10.0.0.4:2380', 'member add --wait 2m m5 http://10.0.0.5:2380'),
    )
    .action(acting(add))
  withWait(command(member, 'promote', 'check that a new member votes, or wait until it does', '<memberID>'))
    .addHelpText('after', examples('member promote --wait 5m a8266ecf031671f3'))
    .action(acting(promote))
  withWait(command(member, 'remove', 'remove a member permanently', '<memberID>'))
    .addHelpText('after', examples('member remove a8266ecf031671f3'))
    .action(acting(remove))
  command(member, 'update', 'change the peer URLs of a member', '<memberID> <peerURLs>')
    .option(...OPEN_PEER_PORT_OPTION)
    .addHelpText('after', examples('member update a8266ecf031671f3 http://10.0.0.9:2380'))
    .action(acting(update))
}

async function list(made: Command): Promise<void> {
  if (made.args.length > 0) throw new CommandFailed(STATUS.wrong, 'No arguments accepted')
  await using cluster = await openFor(made)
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

async function add(made: Command): Promise<void> {
  const [name = '', url = ''] = made.args
  if (made.args.length !== 2) throw new CommandFailed(STATUS.wrong, 'Provide a name and a single member peerURL')
  await using cluster = await openFor(made)
  const peerURLs = [checkedPeerUrl(url)]
  await refuseFirstOpenPort(made, cluster, peerURLs)
  const added = await change(cluster, 'POST', '', [201, 409], { body: { peerURLs }, ...made.opts<WaitFlags>() })
  if (added.status !== 201) throw new CommandFailed(STATUS.wrong, messageIn(added.text))
  const { id } = parseJson(added.text) as Member
  printLine(`Added member named ${name} with ID ${id} to cluster`)
  const named = (await membersOf(cluster)).flatMap((member) =>
    member.peerURLs.map((peerUrl) => `${member.id === id ? name : member.name}=${peerUrl}`),
  )
  printLine('', `ETCD_NAME=${quoted(name)}`)
  printLine(`ETCD_INITIAL_CLUSTER=${quoted(named.join(','))}`)
  printLine('ETCD_INITIAL_CLUSTER_STATE="existing"')
}

/** In double quotes, as etcdctl has it, where those are safe in a shell. */
function quoted(text: string): string {
  return /[$`"\\!\p{Cc}]/u.test(text) ? commandLine([text]) : `"${text}"`
}

/** Nobody gives a vote by hand: muster's members get theirs once they have caught up, etcd's have it at once. */
async function promote(made: Command): Promise<void> {
  const [id = ''] = made.args
  if (made.args.length !== 1) throw new CommandFailed(STATUS.wrong, 'Provide a single member ID')
  await using cluster = await openFor(made)
  try {
    await retrying(made.opts<WaitFlags>(), async () => {
      const member = (await cluster.members()).find((each) => each.id === id)
      if (member === undefined) throw new AskFailed(`Couldn't find a member in the cluster with an ID of ${id}.`)
      const { status, text } = await cluster.ask({ method: 'GET', target: '/muster/v1/status' })
      const { learners = [] } = status === 200 ? (parseJson(text) as { readonly learners?: readonly string[] }) : {}
      if (!learners.includes(id)) return
      const lack = member.name === '' ? 'has not been started' : 'has not caught up'
      throw new NotYet(`member ${id} does not vote yet: it ${lack}`)
    })
  } catch (error) {
    throw plain(error)
  }
  printLine(`Member ${id} votes`)
}

async function remove(made: Command): Promise<void> {
  const [id = ''] = made.args
  if (made.args.length !== 1) throw new CommandFailed(STATUS.wrong, 'Provide a single member ID')
  await using cluster = await openFor(made)
  const members = await membersOf(cluster, 'Error while verifying ID against known members: ')
  const hints = members
    .filter(({ name }) => name === id)
    .map((member) => {
      const line = `Found a member named ${member.name}; if this is correct, please use its ID, eg:`
      return `${line}\n\tmuster member remove ${member.id}\n`
    })
  if (!members.some((member) => member.id === id)) {
    throw new CommandFailed(STATUS.wrong, ...hints, `Couldn't find a member in the cluster with an ID of ${id}.`)
  }
  const before = `Received an error trying to remove member ${id}: `
  await change(cluster, 'DELETE', id, [204, 410], { before, ...made.opts<WaitFlags>() })
  printLine(`Removed member ${id} from cluster`)
}

async function update(made: Command): Promise<void> {
  const [id = '', urls = ''] = made.args
  if (made.args.length !== 2) {
    const sentence = 'Provide an ID and a list of comma separated peerURL'
    throw new CommandFailed(STATUS.wrong, `${sentence} (0xabcd http://example.com,http://example1.com)`)
  }
  await using cluster = await openFor(made)
  const peerURLs = urls.split(',').map(checkedPeerUrl).sort()
  await refuseFirstOpenPort(made, cluster, peerURLs)
  const { status, text } = await change(cluster, 'PUT', id, [204, 404, 409], { body: { peerURLs } })
  if (status !== 204) throw new CommandFailed(STATUS.wrong, messageIn(text))
  printLine(`Updated member with ID ${id} in cluster`)
}

/** A peer port without certificates bypasses every login. Where the cluster has one already, its operator has accepted that. */
async function refuseFirstOpenPort(made: Command, cluster: Cluster, peerURLs: readonly string[]): Promise<void> {
  if (made.opts()['allowOpenPeerPort'] === true) return
  if (membersWithOpenPeerPort([{ id: 'new', name: '', peerURLs }]).length === 0) return
  if (membersWithOpenPeerPort(await membersOf(cluster)).length > 0) return
  const { status, text } = await cluster.ask({ method: 'GET', target: '/v2/auth/enable' }).catch((error: unknown) => {
    throw plain(error)
  })
  if (status !== 200 || (parseJson(text) as { readonly enabled?: boolean }).enabled !== true) return
  throw new CommandFailed(
    STATUS.wrong,
    'Nothing was changed: this cluster has logins, and any client that reaches a peer URL without TLS could bypass them.',
    'Use an https URL with peer certificates. If a firewall admits only the members to that port, add --allow-open-peer-port.',
  )
}

function openFor(made: Command): Promise<Cluster> {
  return Cluster.open(made.optsWithGlobals<ConnectionFlags>())
}

async function membersOf(cluster: Cluster, before = ''): Promise<readonly Member[]> {
  try {
    return await cluster.members()
  } catch (error) {
    throw plain(error, before)
  }
}

async function leaderOf(cluster: Cluster): Promise<Member> {
  try {
    const { status, text } = await cluster.ask({ method: 'GET', target: '/v2/members/leader' })
    if (status !== 200) throw new AskFailed(`unexpected status code ${status}`)
    return parseJson(text) as Member
  } catch (error) {
    throw plain(error, 'Failed to get leader:  ')
  }
}

interface ChangeFlags extends WaitFlags {
  /** Sent as JSON. */
  readonly body?: object
  /** Stands before the sentence of a failure. */
  readonly before?: string
}

/** @param accepted Statuses with an answer; others are an error. */
async function change(
  cluster: Cluster,
  method: 'POST' | 'PUT' | 'DELETE',
  id: string,
  accepted: readonly number[],
  { body, before = '', ...flags }: ChangeFlags,
): Promise<{ readonly status: number; readonly text: string }> {
  try {
    const json = body === undefined ? {} : { body: JSON.stringify(body), json: true }
    const reply = await retrying(flags, () => cluster.ask({ method, target: pathUrl('members', id), ...json }))
    if (!accepted.includes(reply.status)) throw new AskFailed(`unexpected status code ${reply.status}`)
    return reply
  } catch (error) {
    throw plain(error, before)
  }
}

/** The sentence in an answer of the members' and users' APIs. @throws AskFailed when there is none. */
export function messageIn(text: string): string {
  return (parseJson(text) as { readonly message?: string } | null)?.message ?? ''
}

/** A URL that a member may have for others. @throws CommandFailed on anything else. */
function checkedPeerUrl(text: string): string {
  const url = text.trim()
  const [, scheme = '', host = '', rest = ''] = /^(?:([a-z][\w+.-]*):)?(?:\/\/([^/?#]*))?(.*)$/is.exec(url) ?? []
  const [port] = /:[^:\]]*$/.exec(host) ?? [':']
  if (!/^:\d*$/.test(port)) {
    throw new CommandFailed(
      STATUS.wrong,
      `parse ${JSON.stringify(url)}: invalid port ${JSON.stringify(port)} after host`,
    )
  }
  if (host.includes(' ')) {
    throw new CommandFailed(STATUS.wrong, `parse ${JSON.stringify(url)}: invalid character " " in host name`)
  }
  if (!/^(https?|unixs?)$/.test(scheme)) {
    throw new CommandFailed(STATUS.wrong, `URL scheme must be http, https, unix, or unixs: ${url}`)
  }
  if (!/^(\[[^\]]*\]|[^:[\]]*):[^:]*$/.test(host)) {
    throw new CommandFailed(STATUS.wrong, `URL address does not have the form "host:port": ${url}`)
  }
  if (rest.startsWith('/')) throw new CommandFailed(STATUS.wrong, `URL must not contain a path: ${url}`)
  return url
}
