/**
 * `muster init --replace-ca`: first all members and clients trust the new CAs, then the new CAs sign, and finally the old ones are dropped.
 *
 * A step may be repeated, and is refused until every member has loaded the files of the previous step. The operator has to check that the
 * clients have them too.
 */
import type { AdminFolder } from './admin-folder.ts'
import { certificateRequest, installCaFile, nextCaFiles, readCa, readCaFiles, writeFreshCas } from './certificates.ts'
import { CA_NAMES, type CaName, defaultCaFiles } from './cluster-description.ts'
import { FileMode } from './draft.ts'
import type { Authority, CaStep } from './inputs.ts'
import { planRefresh, requireMembers } from './membership.ts'

export const CA_STEP_INSTRUCTIONS: Readonly<Record<CaStep, string>> = {
  trust:
    'Give admin/ca.pem to all other clients. When every member and client has the new files, run: muster init --replace-ca sign',
  sign: 'When every member has the new files, run: muster init --replace-ca finish',
  finish: 'Give admin/ca.pem to all other clients. The old CAs then count nowhere.',
  now: 'Give admin/ca.pem to all other clients. New connections fail until both ends have the new files.',
}

/** The step may pass in a moment, since members take a second or two to load their files. */
export class NotLoadedError extends RangeError {}

export function planCaStep(admin: AdminFolder, step: CaStep): void {
  const { draft } = admin
  if (step !== 'now') requireMembers(admin)
  const isFirstStep = step === 'trust' || step === 'now'
  if (isFirstStep) writeFreshCas(admin, casToCreate(admin), nextCaFiles)
  const next = CA_NAMES.filter((name) => hasNext(admin, name, 'cert')).map((name) => readNextCa(admin, name))
  if (next.length === 0) throw new RangeError('no CA is being replaced: begin with muster init --replace-ca trust')
  if (!isFirstStep) requireMembersLoadedCas(admin, next, step)
  for (const ca of next) {
    if (step === 'trust') addToTrustedCas(admin, ca)
    if (step === 'sign' || step === 'now') install(admin, ca.name, 'key', ca.key)
    if (step === 'finish' || step === 'now') install(admin, ca.name, 'cert', ca.trusted.join(''))
  }
  planRefresh(admin)
  draft.instructions.push(CA_STEP_INSTRUCTIONS[step])
  if (step !== 'finish' && step !== 'now') return
  for (const part of ['cert', 'key'] as const)
    for (const name of CA_NAMES.filter((one) => hasNext(admin, one, part)))
      draft.fileActions.push({ kind: 'delete', path: admin.filePath(nextCaFiles(name)[part]) })
}

function hasNext(admin: AdminFolder, name: CaName, part: 'cert' | 'key'): boolean {
  return admin.draft.bytes(admin.filePath(nextCaFiles(name)[part])) !== undefined
}

/** The operator may supply a replacement for one CA or for both. An interrupted run leaves a key alone, or a CA that is in use by now. */
function casToCreate(admin: AdminFolder): readonly CaName[] {
  const pending = CA_NAMES.filter(
    (name) =>
      hasNext(admin, name, 'cert') &&
      readCaFiles(admin, name, nextCaFiles(name)).trusted.join('') !== admin.trustedCas(name).join(''),
  )
  const isLeftOver = (name: CaName): boolean =>
    !pending.includes(name) && hasNext(admin, name, 'key') && !hasNext(admin, name, 'cert')
  return pending.length === 0 ? CA_NAMES : CA_NAMES.filter(isLeftOver)
}

/** Reads a replacement CA. It is refused before it is trusted if it cannot sign certificates for the members. */
function readNextCa(admin: AdminFolder, name: CaName): Authority {
  const ca = readCaFiles(admin, name, nextCaFiles(name))
  for (const spec of admin.description.memberSpecs)
    admin.draft.firstActions.push({ kind: 'tryCa', ca, request: certificateRequest(admin, spec, name) })
  return ca
}

function addToTrustedCas(admin: AdminFolder, next: Authority): void {
  const current = readCa(admin, next.name)
  // Members do not accept certificates signed directly by a CA above an intermediate (see `Authority.issuers`).
  if (next.name === 'peer-ca' && (next.chain.includes(current.chain[0], 1) || current.chain.includes(next.chain[0], 1)))
    throw new RangeError(
      'one of the two peer CAs has signed the other: use a new one that is not above or below the present one',
    )
  install(admin, next.name, 'cert', [...new Set([...current.trusted, ...next.trusted])].join(''))
}

/** Writes to the default file in the `admin` folder. Other files that `cluster.yaml` names are not overwritten, because they may be shared. */
function install(admin: AdminFolder, name: CaName, part: 'cert' | 'key', pem: string): void {
  const file = defaultCaFiles(name)[part]
  installCaFile(admin, file, pem, part === 'key' ? FileMode.secret : FileMode.public)
  if (admin.description[name][part] !== file) admin.editDescription([name, part], file)
}

function requireMembersLoadedCas(admin: AdminFolder, next: readonly Authority[], step: CaStep): void {
  for (const spec of admin.record.seats) {
    const loaded = admin.inputs.cluster.answers.find(
      ({ name, loadedCas }) => name === spec.name && loadedCas,
    )?.loadedCas
    const hasLoaded = ({ name, sha256 }: Authority): boolean =>
      loaded?.some((ca) => ca.name === name && ca.sha256 === sha256 && (step === 'sign' || ca.isInUse)) === true
    if (next.every(hasLoaded)) continue
    const earlierStep = `muster init --replace-ca ${step === 'sign' ? 'trust' : 'sign'}`
    throw new NotLoadedError(
      loaded === undefined
        ? `${spec.name} does not answer with a certificate of these CAs. Start it, or run muster init --remove ${spec.name}. If it runs, only --replace-ca now helps`
        : `${spec.name} has not loaded the files of the previous step: run ${earlierStep}, and copy ${admin.memberFolder(spec)} to ${spec.host}`,
    )
  }
}
