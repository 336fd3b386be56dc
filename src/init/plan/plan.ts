/** Plans a run of `muster init`: a pure function from the description, the folders and the cluster's state to a list of actions. */
import { CONNECTION_FILE, folderStartCommand } from '../../client/cluster/new-member.ts'
import { commandLine } from '../../platform/shell-words.ts'
import { AdminFolder } from './admin-folder.ts'
import { planAdoption } from './adopt.ts'
import { lacksCaKeys, NO_KEYS_ADVICE, writeFreshCas } from './certificates.ts'
import { CA_NAMES, DESCRIPTION_FILE, defaultCaFiles } from './cluster-description.ts'
import { compareWithMembers } from './comparison.ts'
import { Draft, type Plan } from './draft.ts'
import { planFolders } from './folders.ts'
import type { InitMode, PlanInputs } from './inputs.ts'
import { LOOPBACK_HOSTS } from './member-spec.ts'
import { planAddition, planRefresh, planRemoval, planUpdate, requireTlsBeforePlainEnds } from './membership.ts'
import { planCaStep } from './replace-ca.ts'

/** @throws Error with a message that says what to do. */
export function planInit(inputs: PlanInputs): Plan {
  const { mode } = inputs.request
  const draft = new Draft(inputs.files)
  if (mode.kind === 'create' || mode.kind === 'adopt') {
    const admin = mode.kind === 'create' ? planCreation(inputs, draft, mode) : planAdoption(inputs, draft)
    admin.save()
    const instructions = lacksCaKeys(admin) ? draft.instructions : firstInstructions(admin)
    return { ...draft.toPlan(), instructions: [...instructions, ...adminFolderInstructions(admin)] }
  }
  const admin = AdminFolder.open(inputs, draft)
  compareWithMembers(admin)
  requireTlsBeforePlainEnds(admin)
  if (mode.kind === 'add') planAddition(admin, mode.spec)
  else if (mode.kind === 'remove') planRemoval(admin, mode.name)
  else if (mode.kind === 'replaceCa') planCaStep(admin, mode.step)
  else if (mode.kind === 'update') planUpdate(admin)
  else planRefresh(admin)
  if (lacksCaKeys(admin)) draft.notices.add(NO_KEYS_ADVICE)
  admin.save()
  return draft.toPlan()
}

function planCreation(inputs: PlanInputs, draft: Draft, { specs, names }: InitMode & { kind: 'create' }): AdminFolder {
  const admin = AdminFolder.create(inputs, draft, specs)
  if (names !== undefined) admin.editDescription(['names'], names)
  writeFreshCas(admin, CA_NAMES, defaultCaFiles)
  admin.finishSetUp()
  planFolders(admin)
  if (specs.length < 3) draft.notices.add('a cluster needs three members to survive the loss of one')
  return admin
}

function firstInstructions(admin: AdminFolder): readonly string[] {
  const { memberSpecs, allowsPlainHttp } = admin.description
  const [how, flags] = allowsPlainHttp
    ? ['restart one member at a time, on its present data', ' --data-dir DIR']
    : ['start it there', '']
  const isNewAndLocal = !allowsPlainHttp && memberSpecs.every(({ host }) => LOOPBACK_HOSTS.includes(host))
  return [
    isNewAndLocal ? 'Start each member on this machine:' : `Copy the folder of each member to its machine, and ${how}:`,
    ...memberSpecs.map(
      (spec) => `  ${commandLine(folderStartCommand(admin.memberFolder(spec)))}${flags}    # on ${spec.host}`,
    ),
  ]
}

function adminFolderInstructions(admin: AdminFolder): readonly string[] {
  const description = admin.filePath(DESCRIPTION_FILE)
  return [
    `${admin.path} has the keys of the CAs and root's token. Keep it secret, and keep a current copy. To use it:`,
    `  export MUSTER_CONNECTION=${commandLine([admin.filePath(CONNECTION_FILE)])}`,
    admin.description.allowsPlainHttp
      ? `The cluster is not secure yet. When all clients use TLS and a login, remove "plain" from ${description} and run: muster init`
      : `To change the cluster, edit ${description} and run: muster init`,
  ]
}
