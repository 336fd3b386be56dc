/**
 * Reconciles the cluster description (`admin/cluster.yaml`) with the running cluster. New members are added. A member is removed only by
 * `--remove`, never because its entry is missing.
 *
 * The record (`admin/cluster.json`) stores what was last written. Its field `seats` lists the members that have a folder of options and
 * certificates, `isFounded` is true once the cluster has been bootstrapped, and `isPlain` is true while members also serve plain HTTP.
 */
import { existsSync } from 'node:fs'
import type { Member } from '../../../src/client/cluster/members.ts'
import { initialClusterOf, initRemoveCommand } from '../../../src/client/cluster/new-member.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { errorOf } from '../../../src/client/transport/failures.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { printNotice } from '../cli/exit.ts'
import { NotReadyError, retryWhileNotReady } from '../cluster/retry.ts'
import { checkForSplitCluster } from '../cluster/status-split.ts'
import type { AdminFolder } from './admin-folder.ts'
import { DESCRIPTION_FILE, memberEntryOf } from './cluster-description.ts'
import { type InitPlan, planFolders, revokeMember } from './folders.ts'
import { advertisedPeerUrl } from './member-options.ts'
import { clientUrlOf, isSameName, type MemberSpec, peerUrlOf, withoutTls } from './member-spec.ts'

const MEMBERSHIP_RETRY_MS_MAX = 60_000

export interface InitContext {
  readonly adminFolder: AdminFolder
  readonly client: ClusterClient
  /** The validity period of new certificates, in days. If undefined, the cluster description sets it. */
  readonly days: number | undefined
}

class SplitClusterError extends RangeError {}

/** Also works when the cluster is not running, such as before its first start or before a restore. */
export async function planUpdate(context: InitContext): Promise<InitPlan> {
  const { adminFolder, days } = context
  const members = await fetchMembers(context).catch((error: unknown) => {
    const isUnavailable = error instanceof SplitClusterError || (error instanceof ClientError && error.retriable)
    if (!isUnavailable) throw error
    printNotice(`the folders follow the description alone, and no member is added: ${error.message}`)
  })
  if (members === undefined) return planFolders(adminFolder, { days })
  const { memberSpecs } = adminFolder.description
  const memberNotInDescription = members.find((member) => !memberSpecs.some((spec) => matchesSpec(member, spec)))
  if (memberNotInDescription !== undefined) {
    const name = memberNotInDescription.name || memberNotInDescription.id
    throw new RangeError(
      `the member ${name} at ${memberNotInDescription.peerURLs} is not in ${DESCRIPTION_FILE}: enter it there, or run ${commandLine(initRemoveCommand(memberNotInDescription))}`,
    )
  }
  const formerMembers = formerMemberSpecs(adminFolder, members)[0]?.name
  if (formerMembers !== undefined)
    throw new RangeError(
      `${formerMembers} is not a member of the cluster: run muster init --remove ${formerMembers}, or muster init --add ${formerMembers}=HOST to add it`,
    )
  return planForMembers(
    context,
    members,
    memberSpecs.find((spec) => !isClusterMember(spec, members)),
  )
}

/** Can be repeated after a failure: a listed member at this address that has never started is assumed to be the new member. */
export async function planAddition(context: InitContext, spec: MemberSpec): Promise<InitPlan> {
  const { adminFolder } = context
  const members = await fetchMembers(context)
  const formerMembers = formerMemberSpecs(adminFolder, members)
  if (existsSync(adminFolder.memberFolder(spec)) && !formerMembers.some(({ name }) => name === spec.name))
    throw new RangeError(
      `${adminFolder.memberFolder(spec)} exists, and is left as it is: move it away, or choose another name`,
    )
  const conflicting = members.find(
    ({ name, peerURLs }) => name === spec.name || (name !== '' && peerURLs.includes(peerUrlOf(spec))),
  )
  if (conflicting !== undefined)
    throw new RangeError(
      `the member "${conflicting.name}" has this name or address. To replace it, first run: muster member remove ${conflicting.id}`,
    )
  for (const { name } of formerMembers) dropMember(adminFolder, name)
  adminFolder.editDescription(['members', spec.name], memberEntryOf(spec))
  return planForMembers(context, members, isClusterMember(spec, members) ? undefined : spec)
}

export async function planRemoval(context: InitContext, name: string): Promise<InitPlan> {
  const { adminFolder, client } = context
  const members = await fetchMembers(context)
  const specs = [...adminFolder.description.memberSpecs, ...adminFolder.record.seats]
  const spec = specs.find((one) => one.name === name)
  const member = members.find((one) =>
    spec === undefined ? [one.name, one.id].includes(name) : matchesSpec(one, spec),
  )
  if (spec === undefined && member === undefined)
    throw new RangeError(`there is no member "${name}": see muster member list`)
  if (member !== undefined && members.length === 1) throw new RangeError('the last member cannot be removed')
  // The cluster lists a member that has not started by its id alone, but its folder has a name.
  const folderName = member && specs.find((one) => matchesSpec(member, one))?.name
  dropMember(adminFolder, folderName ?? (member?.name || name))
  const { changes, instructions } = await planForMembers(
    context,
    members.filter((one) => one !== member),
  )
  if (member !== undefined) await retryMembershipChange(() => client.members.remove(member.id))
  return {
    changes,
    instructions: [
      `${name} is removed. The others refuse its certificate once they have their new files.`,
      ...instructions,
    ],
  }
}

/** Plans the folders without adding or removing members. */
export async function planForCurrentMembers(context: InitContext): Promise<InitPlan> {
  return planForMembers(context, await fetchMembers(context))
}

/**
 * Fetches the member list from a member that has caught up. A member catches up with the leader before it lists tokens, so that request
 * comes first.
 */
async function fetchMembers({ adminFolder, client }: InitContext): Promise<readonly Member[]> {
  if (adminFolder.record.isPlain === true && !adminFolder.description.allowsPlainHttp)
    await requireTls(client, adminFolder.record.seats)
  const [splitAlarm] = await checkForSplitCluster(client, client.endpoints)
  if (splitAlarm !== undefined) throw new SplitClusterError(splitAlarm)
  const response = await client.request('GET', '/muster/v1/tokens?user=root', {
    attemptsMax: client.endpoints.length + 2,
  })
  if (response.status !== 200) throw errorOf({ ...response, index: 0, isRead: true, earlierError: undefined })
  adminFolder.updateRecord({ isFounded: true })
  return client.members.list({ endpoint: response.endpoint })
}

/** Checks that every member serves TLS. A member without a certificate could not reach a member that accepts only TLS. */
async function requireTls(client: ClusterClient, specs: readonly MemberSpec[]): Promise<void> {
  for (const spec of specs) {
    await client.status({ endpoint: clientUrlOf(spec), attemptsMax: 1 }).catch((error: Error) => {
      throw new RangeError(
        `${spec.name} does not answer with TLS (${error.message}): start every member from its folder before you remove "plain"`,
      )
    })
  }
}

/** The membership is changed last, once it is certain that the folders can be generated. */
async function planForMembers(
  { adminFolder, client, days }: InitContext,
  currentMembers: readonly Member[],
  newMember?: MemberSpec,
): Promise<InitPlan> {
  const { description } = adminFolder
  const peerURLs = newMember === undefined ? [] : [advertisedPeerUrl(newMember, description.allowsPlainHttp)]
  const members =
    newMember === undefined ? currentMembers : [...currentMembers, { id: '', name: '', peerURLs, clientURLs: [] }]
  const specs = description.memberSpecs.filter((spec) => isClusterMember(spec, members))
  const missingSpec = adminFolder.record.seats.find(
    (spec) => isClusterMember(spec, currentMembers) && !specs.some(({ name }) => name === spec.name),
  )
  if (missingSpec !== undefined)
    throw new RangeError(`the member ${missingSpec.name} is missing in ${DESCRIPTION_FILE}: enter it there again`)
  const initialCluster = initialClusterOf(
    members.map((member) => ({
      ...member,
      name: specs.find((spec) => matchesSpec(member, spec))?.name ?? member.name,
    })),
  )
  const { changes, instructions } = await planFolders(adminFolder, {
    days,
    specs,
    initialClusterToJoin: (spec) => (members.some(({ name }) => name === spec.name) ? undefined : initialCluster),
    servingUrls: members.flatMap(({ clientURLs }) => clientURLs).filter((url) => url.startsWith('https:')),
  })
  if (newMember !== undefined) await retryMembershipChange(() => client.members.add(peerURLs))
  const deferredNames = description.memberSpecs.filter((spec) => !specs.includes(spec)).map(({ name }) => name)
  if (deferredNames.length === 0) return { changes, instructions }
  return {
    changes,
    instructions: [
      ...instructions,
      `Members are added one at a time. When all are healthy, run muster init for ${deferredNames.join(', ')}.`,
    ],
  }
}

function dropMember(adminFolder: AdminFolder, name: string): void {
  adminFolder.editDescription(['members', name], undefined)
  revokeMember(adminFolder, name)
}

/** Returns the members that have a folder and are in the description, but are not in the cluster. */
function formerMemberSpecs({ description, record }: AdminFolder, members: readonly Member[]): readonly MemberSpec[] {
  return description.memberSpecs.filter(
    (spec) => !isClusterMember(spec, members) && record.seats.some((old) => isSameName(old, spec)),
  )
}

function isClusterMember(spec: MemberSpec, members: readonly Member[]): boolean {
  return members.some((member) => matchesSpec(member, spec))
}

/** Matches by name. A member that has not started has no name yet, so it is matched by peer URL. */
function matchesSpec({ name, peerURLs }: Member, spec: MemberSpec): boolean {
  return name === '' ? peerURLs.map(withoutTls).includes(withoutTls(peerUrlOf(spec))) : name === spec.name
}

/** Retries a membership change. The cluster refuses such changes for some seconds after a member has connected. */
function retryMembershipChange(change: () => Promise<unknown>): Promise<unknown> {
  return retryWhileNotReady({ wait: MEMBERSHIP_RETRY_MS_MAX }, () =>
    change().catch((error: unknown) => {
      throw error instanceof ApiError && error.condition === 'MUSTER_MEMBERS_UNSETTLED'
        ? new NotReadyError(error.sentence)
        : error
    }),
  )
}
