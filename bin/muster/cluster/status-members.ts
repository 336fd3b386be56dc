/**
 * Determines the state of each member for `muster status`.
 *
 * A member's own response takes precedence, whichever URL it came from. If there is none, the members that did respond are queried about
 * it. So a connection failure from this machine never by itself marks a member as down.
 */
import type { Member } from '../../../src/client/cluster/members.ts'
import type { Status } from '../../../src/client/cluster/status.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import type { AdvertisedUrlFilter } from '../cli/endpoints.ts'
import { fetchDetails, type Probe, probe, type ServingProbe, type StartingProbe } from './status-probe.ts'
import { fetchLostMajority, fetchPeerReports, type RelayedPeerReport, type RelayedStatus } from './status-relay.ts'
import type { MemberStatusReport } from './status-report.ts'

export type ObservedMember = Omit<MemberStatusReport, 'learner'>
/** The fields that are added to a member's entry from `/v2/members`. */
type MemberObservation = Omit<ObservedMember, keyof Member>

export interface MemberSurvey {
  readonly members: readonly ObservedMember[]
  /** The statuses that the endpoints given by the user returned. */
  readonly endpointStatuses: readonly Status[]
  readonly lostMajority?: string | undefined
}

interface SurveyEvidence {
  readonly members: readonly Member[]
  readonly probes: readonly Probe[]
  readonly reports: readonly RelayedPeerReport[]
  readonly usesAdvertisedUrls: boolean
}

/**
 * @param urlFilter If undefined, only the given endpoints are queried. @throws ClientError if no member responds, or the login is refused.
 */
export async function surveyMembers(
  client: ClusterClient,
  urlFilter: AdvertisedUrlFilter | undefined,
): Promise<MemberSurvey> {
  const endpointStatuses = client.endpoints
  const membersOrError = await client.members.list().catch((error: unknown) => {
    if (error instanceof ClientError && !isUnauthorized(error)) return error
    throw error
  })
  const members = membersOrError instanceof ClientError ? [] : membersOrError
  const advertised = members.flatMap(({ clientURLs }) => clientURLs).filter((url) => urlFilter?.allows(url))
  // Advertised URLs come first and so are preferred. A given endpoint may be a proxy that forwards each request to a different member.
  const probes = await Promise.all([...new Set([...advertised, ...endpointStatuses])].map((url) => probe(client, url)))
  const serving = probes.filter((one) => one.kind === 'serving')
  const starting = probes.filter((one) => one.kind === 'starting')
  // Starting members cannot list the members, but they should still be reported.
  if (membersOrError instanceof ClientError && starting.length === 0) throw membersOrError
  for (const { url, error } of probes.filter((one) => one.kind === 'failed')) {
    // A refused login is not evidence about the member's health.
    if (isUnauthorized(error) && (advertised.includes(url) || serving.length === 0)) throw error
  }

  const reachedStatuses = members.flatMap(
    ({ id }) => serving.find(({ status }) => status.member.id === id)?.status ?? [],
  )
  const reporters = reachedStatuses.length === members.length ? [] : reachedStatuses
  const [directObservations, reports] = await Promise.all([
    Promise.all(reachedStatuses.map((status) => observeDirectly(client, status, reachedStatuses))),
    Promise.all(reporters.map((status) => fetchPeerReports(client, status))).then((lists) => lists.flat()),
  ])
  const evidence = { members, probes, reports, usesAdvertisedUrls: urlFilter !== undefined }
  const observed = members.map((member) => {
    const directObservation = directObservations.find(({ status }) => status?.member.id === member.id)
    if (directObservation === undefined) return { ...member, ...observeIndirectly(member, evidence) }
    // Prefer the relayed lag, because the most advanced member may be reachable only from the reporting member.
    return { ...member, ...directObservation, lag: findRelayedStatus(member, reports)?.lag ?? directObservation.lag }
  })
  const unlistedStarting = starting
    .filter((one) => endpointStatuses.includes(one.url) && !members.some((member) => isSameMember(member, one)))
    .map(({ id, name, url, reason }) => ({
      id,
      name: name || url,
      peerURLs: [],
      clientURLs: [url],
      ...startingObservation(reason),
    }))
  return {
    members: [...observed, ...unlistedStarting],
    endpointStatuses: endpointStatuses.flatMap((endpoint) => serving.find(({ url }) => url === endpoint)?.status ?? []),
    lostMajority: await findLostMajority(client, serving, starting),
  }
}

async function findLostMajority(
  client: ClusterClient,
  serving: readonly ServingProbe[],
  starting: readonly StartingProbe[],
): Promise<string | undefined> {
  if (serving.some(({ status }) => status.leader !== undefined)) return undefined
  const runningIds = [...serving.map(({ status }) => status.member.id), ...starting.map(({ id }) => id)]
  const advice = await Promise.all(
    [...serving, ...starting].map(({ url }) => fetchLostMajority(client, url, runningIds)),
  )
  return advice.find((text) => text !== undefined)
}

async function observeDirectly(
  client: ClusterClient,
  status: Status,
  reachedStatuses: readonly Status[],
): Promise<MemberObservation> {
  const details = await fetchDetails(client, status)
  const highestIndex = Math.max(...reachedStatuses.map(({ raftIndex }) => raftIndex))
  const lag = status.raftIndex === 0 ? undefined : highestIndex - status.raftIndex
  return { state: 'serving', status, ...details, lag, problem: problemOf(status, details.healthy) }
}

/** Determines the state of a member that did not serve our requests, from failed probes and from the reports of other members. */
function observeIndirectly(member: Member, evidence: SurveyEvidence): MemberObservation {
  const { members, probes, reports, usesAdvertisedUrls } = evidence
  const relayed = findRelayedStatus(member, reports)
  const starting = probes.find((one): one is StartingProbe => one.kind === 'starting' && isSameMember(member, one))
  // A starting process does not report its cluster. If the member itself reports to its peers that it is serving, the starting process
  // belongs to another cluster.
  if (starting !== undefined && relayed?.starting !== null) return startingObservation(starting.reason)
  const connectError = usesAdvertisedUrls ? connectErrorOf(member, probes) : undefined
  if (relayed !== undefined) return { ...relayedObservation(relayed), reportedBy: relayed.reporter, connectError }
  if (member.name === '') return { state: 'unstarted', healthy: false, problem: 'was added and has not started' }

  const failedReports = reports.filter((one) => one.kind === 'silent').filter(({ id }) => id === member.id)
  const report = failedReports.find(({ hasLeader }) => hasLeader) ?? failedReports[0]
  if (report === undefined && !usesAdvertisedUrls)
    return { state: 'notAsked', healthy: false, problem: 'was not asked' }
  const localErrorLines = connectError === undefined ? [] : [`From here: ${connectError}`]
  if (report === undefined) {
    const problem = ['cannot be asked, and no other member reports on it', ...localErrorLines].join('. ')
    return { state: 'unreachable', healthy: false, connectError, problem }
  }
  const reporter = members.find(({ id }) => id === report.reporter)?.name || report.reporter
  const summary = report.hasLeader ? 'is down, or cut off from the cluster' : 'cannot be asked'
  const problem = [summary, `From ${reporter}: ${report.error || 'no response'}`, ...localErrorLines].join('. ')
  return { state: report.hasLeader ? 'down' : 'unreachable', healthy: false, connectError, problem }
}

function findRelayedStatus(member: Member, reports: readonly RelayedPeerReport[]): RelayedStatus | undefined {
  return reports.find((one): one is RelayedStatus => one.kind === 'answered' && one.id === member.id)
}

function relayedObservation({ status, starting, healthy, lag, memoryBytes }: RelayedStatus): MemberObservation {
  if (typeof starting === 'string') return startingObservation(starting)
  const problem = problemOf(status, healthy)
  return { state: 'serving', status, healthy, lag, memoryBytes, storageBytes: status.dataBytes, problem }
}

function startingObservation(reason: string): MemberObservation {
  return { state: 'starting', healthy: false, problem: `runs, but does not serve yet: ${reason}` }
}

/** Matches a starting process to a member by id, else by name, else by URL. A member that is rejoining has a name but no id. */
function isSameMember(member: Member, { id, name, url }: StartingProbe): boolean {
  if (id !== '') return id === member.id
  return name === '' ? member.clientURLs.includes(url) : name === member.name
}

function connectErrorOf({ clientURLs }: Member, probes: readonly Probe[]): string {
  if (clientURLs.length === 0) return 'it publishes no client URL'
  const lastProbe = probes.findLast(({ url }) => clientURLs.includes(url))
  if (lastProbe === undefined) return `it publishes ${clientURLs.join(', ')}, and the endpoints given are https`
  return lastProbe.kind === 'failed' ? lastProbe.error.message : `another member answers at ${lastProbe.url}`
}

function problemOf({ alarms }: Status, healthy: boolean): string {
  if (alarms.length > 0) return `raises an alarm: ${alarms.join('; ')}`
  return healthy ? '' : 'says that it is not healthy'
}

function isUnauthorized(error: ClientError): boolean {
  return error instanceof ApiError && error.status === 401
}
