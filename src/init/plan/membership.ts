/**
 * Reconciles the cluster description with the running cluster's members. New members are added. A member is removed only by `--remove`,
 * never because its entry is missing. The record's field `seats` lists the members that have a folder.
 */
import type { MemberJson } from '../../api.ts'
import { initialClusterOf, initRemoveCommand } from '../../client/cluster/new-member.ts'
import { commandLine } from '../../platform/shell-words.ts'
import type { AdminFolder } from './admin-folder.ts'
import { revokeMember } from './certificates.ts'
import { DESCRIPTION_FILE, memberEntryOf } from './cluster-description.ts'
import { planFolders } from './folders.ts'
import { advertisedPeerUrl } from './member-options.ts'
import { isSameName, type MemberSpec, peerUrlOf, withoutTls } from './member-spec.ts'

/** Also works when the cluster is not running, such as before its first start or before a restore. */
export function planUpdate(admin: AdminFolder): void {
  const { members } = admin.inputs.cluster
  if (members === undefined) return planRefresh(admin)
  const { memberSpecs } = admin.description
  const undescribed = members.find((member) => !memberSpecs.some((spec) => matchesSpec(member, spec)))
  if (undescribed !== undefined) {
    throw new RangeError(
      `the member ${undescribed.name || undescribed.id} at ${undescribed.peerURLs} is not in ${DESCRIPTION_FILE}: enter it there, or run ${commandLine(initRemoveCommand(undescribed))}`,
    )
  }
  const former = formerMemberSpecs(admin, members)[0]?.name
  if (former !== undefined)
    throw new RangeError(
      `${former} is not a member of the cluster: run muster init --remove ${former}, or muster init --add ${former}=HOST to add it`,
    )
  planForMembers(
    admin,
    members,
    memberSpecs.find((spec) => !isClusterMember(spec, members)),
  )
}

/** Plans the folders without adding or removing members. */
export function planRefresh(admin: AdminFolder): void {
  const { members, whyNoMembers } = admin.inputs.cluster
  if (members === undefined) {
    admin.draft.notices.add(`the folders follow the description alone, and no member is added: ${whyNoMembers}`)
    return planFolders(admin)
  }
  dropFormerMembers(admin, members)
  planForMembers(admin, members)
}

/** Can be repeated after a failure: a listed member at this address that has never started is assumed to be the new member. */
export function planAddition(admin: AdminFolder, spec: MemberSpec): void {
  const members = requireMembers(admin)
  const folder = admin.memberFolder(spec)
  if (
    admin.draft.namesIn(folder) !== undefined &&
    !formerMemberSpecs(admin, members).some(({ name }) => name === spec.name)
  )
    throw new RangeError(`${folder} exists, and is left as it is: move it away, or choose another name`)
  const conflicting = members.find(
    ({ name, peerURLs }) => name === spec.name || (name !== '' && peerURLs.includes(peerUrlOf(spec))),
  )
  if (conflicting !== undefined)
    throw new RangeError(
      `the member "${conflicting.name}" has this name or address. To replace it, first run: ${commandLine(initRemoveCommand(conflicting))}`,
    )
  dropFormerMembers(admin, members)
  admin.editDescription(['members', spec.name], memberEntryOf(spec))
  planForMembers(admin, members, isClusterMember(spec, members) ? undefined : spec)
}

export function planRemoval(admin: AdminFolder, name: string): void {
  const members = requireMembers(admin)
  const specs = [...admin.description.memberSpecs, ...admin.record.seats]
  const spec = specs.find((one) => one.name === name)
  const member = members.find((one) =>
    spec === undefined ? [one.name, one.id].includes(name) : matchesSpec(one, spec),
  )
  if (spec === undefined && member === undefined)
    throw new RangeError(`there is no member "${name}": see muster member list`)
  if (member !== undefined && members.length === 1) throw new RangeError('the last member cannot be removed')
  // The cluster lists a member that has not started by its id alone, but its folder has a name.
  const folderName = member && specs.find((one) => matchesSpec(member, one))?.name
  dropMember(admin, folderName ?? (member?.name || name))
  if (member !== undefined) admin.draft.firstActions.push({ kind: 'removeMember', name, id: member.id })
  admin.draft.instructions.push(`${name} is removed. The others refuse its certificate once they have their new files.`)
  const remaining = members.filter((one) => one !== member)
  dropFormerMembers(admin, remaining)
  planForMembers(admin, remaining)
}

export function requireMembers({ inputs: { cluster } }: AdminFolder): readonly MemberJson[] {
  if (cluster.members === undefined) throw new RangeError(cluster.whyNoMembers)
  return cluster.members
}

/** A member without a certificate could not reach a member that accepts only TLS. */
export function requireTlsBeforePlainEnds({ record, description, inputs }: AdminFolder): void {
  if (record.isPlain !== true || description.allowsPlainHttp) return
  const servesTls = ({ name }: MemberSpec): boolean =>
    inputs.cluster.answers.some((answer) => answer.name === name && answer.loadedCas !== undefined)
  const plain = record.seats.find((spec) => !servesTls(spec))
  if (plain !== undefined)
    throw new RangeError(
      `${plain.name} does not answer with TLS: start every member from its folder before you remove "plain"`,
    )
}

function planForMembers(admin: AdminFolder, currentMembers: readonly MemberJson[], newMember?: MemberSpec): void {
  const { description, draft } = admin
  const peerURLs = newMember === undefined ? [] : [advertisedPeerUrl(newMember, description.allowsPlainHttp)]
  const members =
    newMember === undefined ? currentMembers : [...currentMembers, { id: '', name: '', peerURLs, clientURLs: [] }]
  const specs = description.memberSpecs.filter((spec) => isClusterMember(spec, members))
  const missingSpec = admin.record.seats.find(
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
  planFolders(admin, {
    specs,
    initialClusterToJoin: (spec) => (members.some(({ name }) => name === spec.name) ? undefined : initialCluster),
    servingUrls: members.flatMap(({ clientURLs }) => clientURLs).filter((url) => url.startsWith('https:')),
  })
  if (newMember !== undefined) draft.firstActions.push({ kind: 'addMember', name: newMember.name, peerURLs })
  const deferredNames = description.memberSpecs.filter((spec) => !specs.includes(spec)).map(({ name }) => name)
  if (deferredNames.length > 0)
    draft.instructions.push(
      `Members are added one at a time. When all are healthy, run muster init for ${deferredNames.join(', ')}.`,
    )
}

function dropMember(admin: AdminFolder, name: string): void {
  admin.editDescription(['members', name], undefined)
  revokeMember(admin, name)
}

/** Their entries would otherwise count as new members in the next run. */
function dropFormerMembers(admin: AdminFolder, members: readonly MemberJson[]): void {
  for (const { name } of formerMemberSpecs(admin, members)) {
    dropMember(admin, name)
    admin.draft.notices.add(`${name} is no longer a member of the cluster, so its certificates are revoked`)
  }
}

/** Returns the members that have a folder and are in the description, but are not in the cluster. */
function formerMemberSpecs(
  { description, record }: AdminFolder,
  members: readonly MemberJson[],
): readonly MemberSpec[] {
  return description.memberSpecs.filter(
    (spec) => !isClusterMember(spec, members) && record.seats.some((old) => isSameName(old, spec)),
  )
}

function isClusterMember(spec: MemberSpec, members: readonly MemberJson[]): boolean {
  return members.some((member) => matchesSpec(member, spec))
}

/** Matches by name. A member that has not started has no name yet, so it is matched by peer URL. */
function matchesSpec({ name, peerURLs }: MemberJson, spec: MemberSpec): boolean {
  return name === '' ? peerURLs.map(withoutTls).includes(withoutTls(peerUrlOf(spec))) : name === spec.name
}
