/**
 * Reconciles the description with the running cluster. New members are added. A member is removed only by `--remove`, never because its
 * entry is missing.
 */
import { existsSync } from 'node:fs'
import type { Member } from '../../../src/client/cluster/members.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { errorOf } from '../../../src/client/transport/failures.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { printNotice } from '../cli/exit.ts'
import { NotReadyError, withRetry } from '../cluster/retry.ts'
import { checkForSplit } from '../cluster/status-split.ts'
import type { AdminFolder } from './admin-folder.ts'
import { DESCRIPTION_FILE, memberEntryOf } from './description.ts'
import { type InitPlan, planFolders, revoke } from './folders.ts'
import { advertisedPeerUrl } from './member-options.ts'
import { clientUrlOf, isSameName, type MemberSpec, peerUrlOf, withoutTls } from './member-spec.ts'

const SETTLE_MS_MAX = 60_000

export interface InitContext {
  readonly admin: AdminFolder
  readonly client: ClusterClient
  readonly days: number | undefined
}

class SplitClusterError extends RangeError {}

/** Also works when the cluster is not running, such as before its first start or before a restore. */
export async function planUpdate(context: InitContext): Promise<InitPlan> {
  const { admin, days } = context
  const members = await fetchMembers(context).catch((error: unknown) => {
    const isUnavailable = error instanceof SplitClusterError || (error instanceof ClientError && error.retriable)
    if (!isUnavailable) throw error
    printNotice(`the folders follow the description alone, and no member is added: ${error.message}`)
  })
  if (members === undefined) return planFolders(admin, { days })
  const { specs } = admin.description
  const undescribed = members.find((member) => !specs.some((spec) => matchesSpec(member, spec)))
  if (undescribed !== undefined) {
    const name = undescribed.name || undescribed.id
    throw new RangeError(
      `the member ${name} at ${undescribed.peerURLs} is not in ${DESCRIPTION_FILE}: enter it there, or run ${commandLine(['muster', 'init', '--remove', name])}`,
    )
  }
  const departed = departedSpecs(admin, members)[0]?.name
  if (departed !== undefined)
    throw new RangeError(
      `${departed} is not a member of the cluster: run muster init --remove ${departed}, or muster init --add ${departed}=HOST to add it`,
    )
  return planForMembers(
    context,
    members,
    specs.find((spec) => !isListed(spec, members)),
  )
}

/** Can be repeated after a failure: a listed member at this address that has never started is assumed to be the new member. */
export async function planAddition(context: InitContext, spec: MemberSpec): Promise<InitPlan> {
  const { admin } = context
  const members = await fetchMembers(context)
  const departed = departedSpecs(admin, members)
  if (existsSync(admin.folderOf(spec)) && !departed.some(({ name }) => name === spec.name))
    throw new RangeError(`${admin.folderOf(spec)} exists, and is left as it is: move it away, or choose another name`)
  const clash = members.find(
    ({ name, peerURLs }) => name === spec.name || (name !== '' && peerURLs.includes(peerUrlOf(spec))),
  )
  if (clash !== undefined)
    throw new RangeError(
      `the member "${clash.name}" has this name or address. To replace it, first run: muster member remove ${clash.id}`,
    )
  for (const { name } of departed) dropMember(admin, name)
  admin.edit(['members', spec.name], memberEntryOf(spec))
  return planForMembers(context, members, isListed(spec, members) ? undefined : spec)
}

export async function planRemoval(context: InitContext, name: string): Promise<InitPlan> {
  const { admin, client } = context
  const members = await fetchMembers(context)
  const spec = [...admin.description.specs, ...admin.record.seats].find((one) => one.name === name)
  const member = members.find((one) =>
    spec === undefined ? [one.name, one.id].includes(name) : matchesSpec(one, spec),
  )
  if (spec === undefined && member === undefined)
    throw new RangeError(`there is no member "${name}": see muster member list`)
  if (member !== undefined && members.length === 1) throw new RangeError('the last member cannot be removed')
  dropMember(admin, member?.name || name)
  const { changes, steps } = await planForMembers(
    context,
    members.filter((one) => one !== member),
  )
  if (member !== undefined) await retryUntilSettled(() => client.members.remove(member.id))
  return {
    changes,
    steps: [`${name} is removed. The others refuse its certificate once they have their new files.`, ...steps],
  }
}

/** Plans the folders without adding or removing members. */
export async function planForCurrentMembers(context: InitContext): Promise<InitPlan> {
  return planForMembers(context, await fetchMembers(context))
}

/** Fetches the member list from a member that has caught up. */
async function fetchMembers({ admin, client }: InitContext): Promise<readonly Member[]> {
  if (admin.record.isPlain === true && !admin.description.isPlain) await requireTls(client, admin.record.seats)
  const [split] = await checkForSplit(client, client.endpoints)
  if (split !== undefined) throw new SplitClusterError(split)
  const response = await client.request('GET', '/muster/v1/tokens?user=root', {
    attemptsMax: client.endpoints.length + 2,
  })
  if (response.status !== 200) throw errorOf({ ...response, index: 0, reads: true, earlier: undefined })
  admin.updateRecord({ isFounded: true })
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
  { admin, client, days }: InitContext,
  listed: readonly Member[],
  newMember?: MemberSpec,
): Promise<InitPlan> {
  const { description } = admin
  const peerURLs = newMember === undefined ? [] : [advertisedPeerUrl(newMember, description.isPlain)]
  const members = newMember === undefined ? listed : [...listed, { id: '', name: '', peerURLs, clientURLs: [] }]
  const specs = description.specs.filter((spec) => isListed(spec, members))
  const dropped = admin.record.seats.find(
    (spec) => isListed(spec, listed) && !specs.some(({ name }) => name === spec.name),
  )
  if (dropped !== undefined)
    throw new RangeError(`the member ${dropped.name} is missing in ${DESCRIPTION_FILE}: enter it there again`)
  const cluster = members.flatMap((member) => {
    const name = specs.find((spec) => matchesSpec(member, spec))?.name ?? (member.name || member.id)
    return member.peerURLs.map((url) => `${name}=${url}`)
  })
  const { changes, steps } = await planFolders(admin, {
    days,
    specs,
    clusterToJoin: (spec) => (members.some(({ name }) => name === spec.name) ? undefined : cluster),
    servingUrls: members.flatMap(({ clientURLs }) => clientURLs).filter((url) => url.startsWith('https:')),
  })
  if (newMember !== undefined) await retryUntilSettled(() => client.members.add(peerURLs))
  const waiting = description.specs.filter((spec) => !specs.includes(spec)).map(({ name }) => name)
  if (waiting.length === 0) return { changes, steps }
  return {
    changes,
    steps: [
      ...steps,
      `Members are added one at a time. When all are healthy, run muster init for ${waiting.join(', ')}.`,
    ],
  }
}

function dropMember(admin: AdminFolder, name: string): void {
  admin.edit(['members', name], undefined)
  revoke(admin, name)
}

/** Returns the members that have a folder and are in the description, but are not in the cluster. */
function departedSpecs({ description, record }: AdminFolder, members: readonly Member[]): readonly MemberSpec[] {
  return description.specs.filter(
    (spec) => !isListed(spec, members) && record.seats.some((old) => isSameName(old, spec)),
  )
}

function isListed(spec: MemberSpec, members: readonly Member[]): boolean {
  return members.some((member) => matchesSpec(member, spec))
}

/** Matches by name. A member that has not started has no name yet, so it is matched by peer URL. */
function matchesSpec({ name, peerURLs }: Member, spec: MemberSpec): boolean {
  return name === '' ? peerURLs.map(withoutTls).includes(withoutTls(peerUrlOf(spec))) : name === spec.name
}

/** Retries a membership change. The cluster refuses such changes for some seconds after a member has connected. */
function retryUntilSettled(change: () => Promise<unknown>): Promise<unknown> {
  return withRetry({ wait: SETTLE_MS_MAX }, () =>
    change().catch((error: unknown) => {
      throw error instanceof ApiError && error.condition === 'MUSTER_MEMBERS_UNSETTLED'
        ? new NotReadyError(error.sentence)
        : error
    }),
  )
}
