/** Builds the command line that starts a newly added member. */
import type { ClusterOverview, ListedMember } from '../../api/cluster.ts'

const CLIENT_PORT = 2379
const DEFAULT_HEARTBEAT_MS = 100
const DEFAULT_ELECTION_MS = 1000

/** @param added The new member as the cluster lists it. @param name The name for the new member. */
export function buildStartCommand(report: ClusterOverview, added: ListedMember, name: string): string {
  const { heartbeatMs, electionMs } = report
  const peerUrl = added.peerURLs.join(',')
  const { protocol, hostname } = new URL(added.peerURLs[0] ?? '')
  const clientUrl = `${protocol}//${hostname}:${CLIENT_PORT}`
  const otherMembers = report.members.filter(({ id }) => id !== added.id)
  const initialCluster = [...otherMembers, { ...added, name }].flatMap((member) =>
    member.peerURLs.map((url) => `${member.name === '' ? member.id : member.name}=${url}`),
  )
  const hasCustomTimeouts = heartbeatMs !== DEFAULT_HEARTBEAT_MS || electionMs !== DEFAULT_ELECTION_MS
  const lines = [
    `musterd --name ${shellQuote(name)} --initial-cluster-state existing`,
    `--initial-cluster ${shellQuote(initialCluster.join(','))}`,
    `--listen-client-urls ${shellQuote(clientUrl)} --advertise-client-urls ${shellQuote(clientUrl)}`,
    `--listen-peer-urls ${shellQuote(peerUrl)} --initial-advertise-peer-urls ${shellQuote(peerUrl)}`,
    ...(hasCustomTimeouts ? [`--heartbeat-interval ${heartbeatMs} --election-timeout ${electionMs}`] : []),
  ]
  return lines.join(' \\\n  ')
}

/** Quotes text as a single shell word, if necessary. */
function shellQuote(text: string): string {
  return /^[\w.,:/=@%+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}
