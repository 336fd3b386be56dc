/** The commands that add and start a member. It is pure, so that `muster member add`, `muster init` and the console print the same. */
import type { MemberJson } from '../../api.ts'
import { memberNameOf } from './quorum.ts'

/** The default directory of `muster init`, which holds a folder for each member. */
export const INIT_DIRECTORY = 'muster-cluster'
/** The name of the administrator's folder, next to the members' folders. */
export const ADMIN_FOLDER = 'admin'
/** In that folder: root's connection file, and the record of what `muster init` last wrote. */
export const CONNECTION_FILE = 'connection.json'
export const RECORD_FILE = 'cluster.json'

const FOLDER_NAME = /^[A-Za-z0-9][\w.-]{0,62}$/
const MEMBER_URL = /^(https?):\/\/(\[[^\]]+\]|[^:/\s]+):(\d{1,5})$/
const PORT_MAX = 65_535
const DEFAULT_HEARTBEAT_MS = 100
const DEFAULT_ELECTION_MS = 1000

export interface NewMember {
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientUrl: string
}

/** The cluster that a member joins. */
export interface JoinedCluster {
  /** They may include the new member, which has no name until it starts. */
  readonly members: readonly MemberJson[]
  /** Whether `muster init` writes the members' folders. */
  readonly isFromInit?: boolean
  readonly heartbeatMs?: number
  readonly electionMs?: number
}

/** The entries of `--initial-cluster`. */
export function initialClusterOf(members: readonly Pick<MemberJson, 'id' | 'name' | 'peerURLs'>[]): readonly string[] {
  return members.flatMap((member) => member.peerURLs.map((url) => `${memberNameOf(member)}=${url}`))
}

/** Ignores the scheme, because `muster init` chooses it. */
export function hasPeerAddress(member: MemberJson, { peerURLs }: Pick<NewMember, 'peerURLs'>): boolean {
  return member.peerURLs.map(addressOf).some((address) => peerURLs.map(addressOf).includes(address))
}

/** The port below the peer port, as with 2379 and 2380, and the scheme of the other members. Empty if the peer URL has no such port. */
export function defaultClientUrl({ members }: JoinedCluster, peerUrl: string): string {
  const peer = parseUrl(peerUrl)
  if (peer === undefined || peer.port === 1) return ''
  const { scheme } = parseUrl(members.flatMap(({ clientURLs }) => clientURLs)[0] ?? '') ?? peer
  return `${scheme}://${peer.host}:${peer.port - 1}`
}

/** Why `muster init` cannot name a folder so, or undefined. */
export function folderNameProblem(name: string): string | undefined {
  if (FOLDER_NAME.test(name) && name.toLowerCase() !== ADMIN_FOLDER) return undefined
  return `A name has up to 63 letters, digits, dots and dashes, and is not "${ADMIN_FOLDER}".`
}

/** Why the member's command could not start it, or undefined. The cluster cannot check this, since it is told only the peer URLs. */
export function newMemberProblem({ members, isFromInit }: JoinedCluster, member: NewMember): string | undefined {
  const { name, peerURLs, clientUrl } = member
  // On some file systems, names that differ only in case would get the same folder.
  const fold = (text: string): string => (isFromInit === true ? text.toLowerCase() : text)
  if (name === '' || /[,=]/.test(name)) return 'Choose a name without "," and "=", which --initial-cluster cannot list.'
  if (members.some((other) => fold(other.name) === fold(name)))
    return `A member is already named ${name}. Choose another name, or remove that member first.`
  const [peer, client] = [parseUrl(peerURLs[0] ?? ''), parseUrl(clientUrl)]
  if (peer === undefined) return 'The peer URL needs a host and a port, and no path: http://10.0.0.4:2380.'
  if (client === undefined) return 'The client URL needs a host and a port, and no path: http://10.0.0.4:2379.'
  const usedUrls = [...peerURLs, ...members.flatMap(({ clientURLs }) => clientURLs)]
  if (usedUrls.map(addressOf).includes(addressOf(clientUrl)))
    return `The address of ${clientUrl} is already in use. Choose another client URL.`
  if (isFromInit !== true) return undefined
  const holder = members.find((other) => other.name !== '' && hasPeerAddress(other, member))
  if (holder !== undefined) return `${holder.name} already has this peer URL. Choose another one.`
  if (peer.host !== client.host)
    return `muster init --add takes one host. For two, enter the member in ${ADMIN_FOLDER}/cluster.yaml, and run muster init.`
  return folderNameProblem(name)
}

/** The words that start a member which the cluster expects, in groups that each fit a line. */
export function startCommand(cluster: JoinedCluster, member: NewMember): readonly (readonly string[])[] {
  const { members, isFromInit, heartbeatMs = DEFAULT_HEARTBEAT_MS, electionMs = DEFAULT_ELECTION_MS } = cluster
  const { name, peerURLs, clientUrl } = member
  if (isFromInit === true) return [folderStartCommand(`${INIT_DIRECTORY}/${name}`)]
  const others = members.filter((other) => !other.peerURLs.some((url) => peerURLs.includes(url)))
  const hasDefaultTiming = heartbeatMs === DEFAULT_HEARTBEAT_MS && electionMs === DEFAULT_ELECTION_MS
  return [
    ['musterd', '--name', name, '--initial-cluster-state', 'existing'],
    ['--initial-cluster', initialClusterOf([...others, { ...member, id: '' }]).join()],
    ['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
    ['--listen-peer-urls', peerURLs.join(), '--initial-advertise-peer-urls', peerURLs.join()],
    ...(hasDefaultTiming ? [] : [['--heartbeat-interval', `${heartbeatMs}`, '--election-timeout', `${electionMs}`]]),
  ]
}

/** Starts a member from the folder that `muster init` wrote. */
export function folderStartCommand(folder: string): readonly string[] {
  return ['musterd', '--config-file', folder]
}

/** @param member One for which `newMemberProblem` finds nothing. */
export function initAddCommand({ name, peerURLs, clientUrl }: NewMember): readonly string[] {
  return ['muster', 'init', '--add', `${name}=${addressOf(clientUrl)}:${parseUrl(peerURLs[0] ?? '')?.port}`]
}

export function initRemoveCommand(member: Pick<MemberJson, 'id' | 'name'>): readonly string[] {
  return ['muster', 'init', '--remove', memberNameOf(member)]
}

/** `URL` would drop the ports 80 and 443, which a member's URL has to state. */
function parseUrl(url: string): { readonly scheme: string; readonly host: string; readonly port: number } | undefined {
  const [, scheme = '', host = '', digits] = MEMBER_URL.exec(url) ?? []
  const port = Number(digits)
  return port >= 1 && port <= PORT_MAX ? { scheme, host: host.toLowerCase(), port } : undefined
}

function addressOf(url: string): string {
  return url.replace(/^\w+:\/\//, '').toLowerCase()
}
