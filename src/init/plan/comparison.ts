/** Compares the admin folder with the running members, which are the truth. Work from an old copy would undo what came after it. */
import { clusterOf } from '../../member-folder/acceptance.ts'
import { revokedIn } from '../../member-folder/files.ts'
import { compareGenerations, type Generation, nextGeneration } from '../../member-folder/generation.ts'
import type { AdminFolder } from './admin-folder.ts'
import type { MemberAnswer } from './inputs.ts'

const STALE_COPY_ADVICE =
  'Nothing was changed. Get the current copy from the administrator who changed the cluster last. ' +
  'If that copy is gone, see "The admin folder is lost" in docs/init.md. To make this copy the current one, with its CAs and options, add --force'

/** The answers of this cluster's members that have a folder. */
export function ownAnswers({ inputs, record, description }: AdminFolder): readonly MemberAnswer[] {
  const cluster = clusterOf(description.options['initial-cluster-token'] ?? record.clusterToken)
  return inputs.cluster.answers.filter(({ identity }) => identity?.cluster === cluster)
}

export function answerOf(admin: AdminFolder, name: string): MemberAnswer | undefined {
  const answers = ownAnswers(admin).filter((answer) => answer.name === name)
  return answers.find(({ contents }) => contents !== undefined) ?? answers[0]
}

/** @throws RangeError if a member has a generation that the admin folder lacks, unless the request is forced. */
export function compareWithMembers(admin: AdminFolder): void {
  const { cluster, request } = admin.inputs
  const answers = ownAnswers(admin)
  if (answers.length > 0 || cluster.members !== undefined) admin.updateRecord({ isFounded: true })
  for (const answer of cluster.answers)
    if (answer.identity !== undefined && !answers.includes(answer))
      admin.draft.notices.add(`the member at ${answer.url} belongs to another cluster, and will refuse these folders`)
  if (request.force === true) {
    admin.draft.notices.add(
      'members will take the CAs and options of this admin folder, and refuse the folders of its other copies',
    )
    return keepRevocations(admin)
  }
  const rejecting = cluster.answers.find(({ rejectsAdminFolder }) => rejectsAdminFolder)
  if (rejecting !== undefined)
    throw new RangeError(
      `${admin.path} may be an old copy: the member at ${rejecting.url} has another CA, or rejects root's token. ${STALE_COPY_ADVICE}`,
    )
  const ours = admin.record.generation
  for (const { name, identity } of answers) {
    const theirs = identity?.generation
    if (ours === undefined || theirs === undefined) continue
    const order = compareGenerations(ours, theirs)
    if (order === 'older')
      throw new RangeError(
        `${admin.path} is an old copy: it has generation ${ours.number}, and ${name} has ${theirs.number}. ${STALE_COPY_ADVICE}`,
      )
    if (order === 'diverged')
      throw new RangeError(
        `${admin.path} has diverged from the copy that gave ${name} its generation ${theirs.number}. ${STALE_COPY_ADVICE}`,
      )
  }
}

/** Adds the members' revocations to the record. */
export function keepRevocations(admin: AdminFolder): void {
  const known = ownAnswers(admin).flatMap(({ contents }) => Object.entries(revokedIn(contents?.files ?? {})))
  // The latest time for a name comes last, and wins.
  const all = [...Object.entries(admin.record.revoked ?? {}), ...known].sort(([, a], [, b]) =>
    a < b ? -1 : Number(a > b),
  )
  admin.updateRecord({ revoked: Object.fromEntries(all) })
}

/** Records a generation that follows that of the admin folder. A forced one also follows those of the members that answered. */
export function beginGeneration(admin: AdminFolder): Generation {
  const { fresh, request } = admin.inputs
  // An answer may be forged, so its times must not decide which generation wins later.
  const replaced = (request.force === true ? ownAnswers(admin) : []).map(
    ({ identity }) => identity?.generation && { ...identity.generation, createdMs: 0, forcedMs: 0 },
  )
  const parents = [admin.record.generation, ...replaced]
  const generation = nextGeneration(
    parents.filter((parent) => parent !== undefined),
    { id: fresh.generationId, nowMs: fresh.nowMs, isForced: request.force === true },
  )
  admin.updateRecord({ generation })
  return generation
}
