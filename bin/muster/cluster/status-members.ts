/**
 * Finds the state of each member for `muster status`.
 *
 * A member's own response counts first, at whichever URL it came. If there is none, the members that did respond are asked about it.
 * So a failure to connect from this machine never means by itself that a member is down.
 */
import type { Member } from '../../../src/client/cluster/members.ts'
import type { Status } from '../../../src/client/cluster/status.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import type { PublishedUrls } from '../cli/endpoints.ts'
import { detailsOf, type Probe, probe, type Starting } from './status-probe.ts'
import { type PeerReport, type Relayed, reportsFrom } from './status-relay.ts'
import type { MemberReport } from './status-report.ts'

export type Observed = Omit<MemberReport, 'learner'>
/** What is added to a member's entry in `/v2/members`. */
type Finding = Omit<Observed, keyof Member>

export interface Survey {
  readonly members: readonly Observed[]
  /** The responses of the endpoints that the user gave. */
  readonly given: readonly Status[]
}

interface Evidence {
  readonly members: readonly Member[]
  readonly probes: readonly Probe[]
  readonly reports: readonly PeerReport[]
  readonly isSynced: boolean
}

/** @param published Undefined: only the given endpoints are asked. @throws ClientError if no member responds, or the login is refused. */
export async function surveyMembers(client: ClusterClient, published: PublishedUrls | undefined): Promise<Survey> {
  const given = client.endpoints
  const listed = await client.members.list().catch((error: unknown) => {
    if (error instanceof ClientError && !isUnauthorized(error)) return error
    throw error
  })
  const members = listed instanceof ClientError ? [] : listed
  const advertised = members.flatMap(({ clientURLs }) => clientURLs).filter((url) => published?.mayAsk(url))
  // Advertised URLs come first, and so are preferred: a given endpoint may be a proxy that changes its member between requests.
  const probes = await Promise.all([...new Set([...advertised, ...given])].map((url) => probe(client, url)))
  const serving = probes.filter((one) => one.kind === 'serving')
  const starting = probes.filter((one) => one.kind === 'starting')
  // Starting members list no members, but they are worth a report.
  if (listed instanceof ClientError && starting.length === 0) throw listed
  for (const { url, error } of probes.filter((one) => one.kind === 'failed')) {
    // A refused login says nothing about the member's health.
    if (isUnauthorized(error) && (advertised.includes(url) || serving.length === 0)) throw error
  }

  const reached = members.flatMap(({ id }) => serving.find(({ status }) => status.member.id === id)?.status ?? [])
  const reporters = reached.length === members.length ? [] : reached
  const [direct, reports] = await Promise.all([
    Promise.all(reached.map((status) => directFinding(client, status, reached))),
    Promise.all(reporters.map((status) => reportsFrom(client, status))).then((lists) => lists.flat()),
  ])
  const evidence = { members, probes, reports, isSynced: published !== undefined }
  const observed = members.map((member) => {
    const own = direct.find(({ status }) => status?.member.id === member.id)
    if (own === undefined) return { ...member, ...indirectFinding(member, evidence) }
    // The most advanced member may be one that only the reporter reaches.
    return { ...member, ...own, lag: relayedOf(member, reports)?.lag ?? own.lag }
  })
  const unlisted = starting
    .filter((one) => given.includes(one.url) && !members.some((member) => isStartOf(member, one)))
    .map(({ id, name, url, reason }) => ({
      id,
      name: name || url,
      peerURLs: [],
      clientURLs: [url],
      ...startingFinding(reason),
    }))
  return {
    members: [...observed, ...unlisted],
    given: given.flatMap((endpoint) => serving.find(({ url }) => url === endpoint)?.status ?? []),
  }
}

async function directFinding(client: ClusterClient, status: Status, reached: readonly Status[]): Promise<Finding> {
  const details = await detailsOf(client, status)
  const farthest = Math.max(...reached.map(({ raftIndex }) => raftIndex))
  const lag = status.raftIndex === 0 ? undefined : farthest - status.raftIndex
  return { state: 'serving', status, ...details, lag, problem: problemOf(status, details.healthy) }
}

/** For a member that served none of our requests. */
function indirectFinding(member: Member, evidence: Evidence): Finding {
  const { members, probes, reports, isSynced } = evidence
  const relayed = relayedOf(member, reports)
  const starting = probes.find((one): one is Starting => one.kind === 'starting' && isStartOf(member, one))
  // A starting process has not shown its cluster. If the member itself says that it serves, that process is another one.
  if (starting !== undefined && relayed?.starting !== null) return startingFinding(starting.reason)
  const connectError = isSynced ? connectErrorOf(member, probes) : undefined
  if (relayed !== undefined) return { ...relayedFinding(relayed), reportedBy: relayed.reporter, connectError }
  if (member.name === '') return { state: 'unstarted', healthy: false, problem: 'was added and has not started' }

  const silent = reports.filter((one) => one.kind === 'silent').filter(({ id }) => id === member.id)
  const witness = silent.find(({ hasLeader }) => hasLeader) ?? silent[0]
  if (witness === undefined && !isSynced) return { state: 'notAsked', healthy: false, problem: 'was not asked' }
  const fromHere = connectError === undefined ? [] : [`From here: ${connectError}`]
  if (witness === undefined) {
    const problem = ['cannot be asked, and no other member reports on it', ...fromHere].join('. ')
    return { state: 'unreachable', healthy: false, connectError, problem }
  }
  const reporter = members.find(({ id }) => id === witness.reporter)?.name || witness.reporter
  const verdict = witness.hasLeader ? 'is down, or cut off from the cluster' : 'cannot be asked'
  const problem = [verdict, `From ${reporter}: ${witness.error || 'no response'}`, ...fromHere].join('. ')
  return { state: witness.hasLeader ? 'down' : 'unreachable', healthy: false, connectError, problem }
}

function relayedOf(member: Member, reports: readonly PeerReport[]): Relayed | undefined {
  return reports.find((one): one is Relayed => one.kind === 'answered' && one.id === member.id)
}

function relayedFinding({ status, starting, healthy, lag, memoryBytes }: Relayed): Finding {
  if (typeof starting === 'string') return startingFinding(starting)
  const problem = problemOf(status, healthy)
  return { state: 'serving', status, healthy, lag, memoryBytes, storageBytes: status.dataBytes, problem }
}

function startingFinding(reason: string): Finding {
  return { state: 'starting', healthy: false, problem: `runs, but does not serve yet: ${reason}` }
}

/** By the best identity that the starting process has shown. A member that rejoins has its name, but no id. */
function isStartOf(member: Member, { id, name, url }: Starting): boolean {
  if (id !== '') return id === member.id
  return name === '' ? member.clientURLs.includes(url) : name === member.name
}

function connectErrorOf({ clientURLs }: Member, probes: readonly Probe[]): string {
  if (clientURLs.length === 0) return 'it publishes no client URL'
  const tried = probes.findLast(({ url }) => clientURLs.includes(url))
  if (tried === undefined) return `it publishes ${clientURLs.join(', ')}, and the endpoints given are https`
  return tried.kind === 'failed' ? tried.error.message : `another member answers at ${tried.url}`
}

function problemOf({ alarms }: Status, healthy: boolean): string {
  if (alarms.length > 0) return `raises an alarm: ${alarms.join('; ')}`
  return healthy ? '' : 'says that it is not healthy'
}

function isUnauthorized(error: ClientError): boolean {
  return error instanceof ApiError && error.status === 401
}
