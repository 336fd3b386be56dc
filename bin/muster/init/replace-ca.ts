/**
 * `muster init --replace-ca`: first all members and clients trust the new CAs, then the new CAs sign, and finally the old ones are dropped.
 *
 * A step may be repeated, and is refused until every member has loaded the files of the previous step. The operator has to check that the
 * clients have them too. `record.seats` lists the members for which files were written.
 */

import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { parseMetric } from '../../../src/attention/metric-samples.ts'
import { replaceFile } from '../../../src/platform/replace-file.ts'
import { isAmong } from '../../../src/server/tls/chain.ts'
import { NotReadyError, retryWhileNotReady } from '../cluster/retry.ts'
import type { AdminFolder } from './admin-folder.ts'
import { CertificateAuthority, newCa } from './certificate-authority.ts'
import { CA_NAMES, type CaName, defaultCaFiles } from './cluster-description.ts'
import { certificateHosts, type InitPlan, planFolders } from './folders.ts'
import { clientUrlOf } from './member-spec.ts'
import { type InitContext, planForCurrentMembers } from './membership.ts'
import { FileMode, PendingFiles, readIfExists } from './pending-files.ts'

export const CA_STEP_INSTRUCTIONS = {
  trust:
    'Give admin/ca.pem to all other clients. When every member and client has the new files, run: muster init --replace-ca sign',
  sign: 'When every member has the new files, run: muster init --replace-ca finish',
  finish: 'Give admin/ca.pem to all other clients. The old CAs then count nowhere.',
  now: 'Give admin/ca.pem to all other clients. New connections fail until both ends have the new files.',
} as const

/** Members check their files for changes once a second. */
const RELOAD_TIMEOUT_MS = 5000

export async function planCaStep(context: InitContext, step: keyof typeof CA_STEP_INSTRUCTIONS): Promise<InitPlan> {
  const { adminFolder, days } = context
  const isFirstStep = step === 'trust' || step === 'now'
  if (isFirstStep && casBeingReplaced(adminFolder).length === 0) await createNextCas(adminFolder)
  const next = await Promise.all(casBeingReplaced(adminFolder).map((name) => readNextCa(adminFolder, name)))
  if (next.length === 0) throw new RangeError('no CA is being replaced: begin with muster init --replace-ca trust')
  if (!isFirstStep)
    await retryWhileNotReady({ wait: RELOAD_TIMEOUT_MS }, () => requireMembersLoadedCas(context, next, step))
  for (const ca of next) {
    if (step === 'trust') await addToTrustedCas(adminFolder, ca)
    if (step === 'sign' || step === 'now') await installCaFile(adminFolder, ca.name, 'key', ca.key)
    if (step === 'finish' || step === 'now') await installCaFile(adminFolder, ca.name, 'cert', ca.trusted.join(''))
  }
  await adminFolder.save(new PendingFiles())
  const { changes, instructions } = await (step === 'now'
    ? planFolders(adminFolder, { days })
    : planForCurrentMembers(context))
  if (step === 'finish' || step === 'now') {
    for (const file of next.flatMap(({ name }) => Object.values(defaultCaFiles(`next-${name}`))))
      await rm(adminFolder.filePath(file))
  }
  return { changes, instructions: [...instructions, CA_STEP_INSTRUCTIONS[step]] }
}

/** Returns the CAs that have `next-` files. The operator may supply a replacement for one CA or for both. */
function casBeingReplaced(adminFolder: AdminFolder): readonly CaName[] {
  return CA_NAMES.filter((name) =>
    Object.values(defaultCaFiles(`next-${name}`)).some((file) => existsSync(adminFolder.filePath(file))),
  )
}

async function createNextCas(adminFolder: AdminFolder): Promise<void> {
  for (const name of CA_NAMES) {
    const { cert, key } = await newCa(name)
    const files = defaultCaFiles(`next-${name}`)
    await replaceFile(adminFolder.filePath(files.key), key)
    await replaceFile(adminFolder.filePath(files.cert), cert, { mode: FileMode.public })
  }
}

/** Reads a replacement CA. It is refused before it is trusted if it cannot sign certificates for the members. */
async function readNextCa(adminFolder: AdminFolder, name: CaName): Promise<CertificateAuthority> {
  const ca = await CertificateAuthority.read(name, adminFolder.path, defaultCaFiles(`next-${name}`))
  for (const spec of adminFolder.description.memberSpecs)
    await ca.issue({ name: spec.name, hosts: certificateHosts(adminFolder, spec, name), days: 1, notBeforeMinMs: 0 })
  return ca
}

async function addToTrustedCas(adminFolder: AdminFolder, next: CertificateAuthority): Promise<void> {
  const current = await adminFolder.readCa(next.name)
  // Members do not accept certificates signed directly by a CA above an intermediate (see `CertificateAuthority.issuers`).
  if (
    next.name === 'peer-ca' &&
    (isAmong(current.signer, next.chain.slice(1)) || isAmong(next.signer, current.chain.slice(1)))
  )
    throw new RangeError(
      'one of the two peer CAs has signed the other: use a new one that is not above or below the present one',
    )
  const added = next.trusted.filter((one) => !isAmong(one, current.trusted))
  await installCaFile(adminFolder, next.name, 'cert', [...current.trusted, ...added].join(''))
}

/**
 * Writes to the default file in the `admin` folder, and backs up its old contents. Other files that `cluster.yaml` names are not
 * overwritten, because they may be shared.
 */
async function installCaFile(adminFolder: AdminFolder, name: CaName, part: 'cert' | 'key', pem: string): Promise<void> {
  const file = defaultCaFiles(name)[part]
  const previousPem = await readIfExists(adminFolder.filePath(file))
  if (previousPem !== undefined && previousPem !== pem)
    await replaceFile(adminFolder.filePath(`former-${Date.now()}-${file}`), previousPem)
  await replaceFile(adminFolder.filePath(file), pem, {
    isInternal: true,
    mode: part === 'key' ? FileMode.secret : FileMode.public,
  })
  if (adminFolder.description[name][part] !== file) adminFolder.editDescription([name, part], file)
}

async function requireMembersLoadedCas(
  { adminFolder, client }: InitContext,
  next: readonly CertificateAuthority[],
  step: 'sign' | 'finish',
): Promise<void> {
  for (const spec of adminFolder.record.seats) {
    const { text } = await client.request('GET', '/metrics', { endpoint: clientUrlOf(spec) })
    const loaded = parseMetric(text, 'muster_ca_in_use')
    const hasLoaded = ({ name, signer }: CertificateAuthority): boolean =>
      loaded.some(
        ({ labels, value }) =>
          labels['side'] === (name === 'ca' ? 'client' : 'peer') &&
          labels['sha256'] === signer.fingerprint256 &&
          // 0: the member only trusts the CA. 1: the CA has signed the member's certificate.
          (step === 'sign' || value === 1),
      )
    if (next.every(hasLoaded)) continue
    throw new NotReadyError(
      `${spec.name} has not loaded the files of --replace-ca ${step === 'sign' ? 'trust' : 'sign'}: copy ${adminFolder.memberFolder(spec)} to ${spec.host}. It must run release 1.3.0 or newer`,
    )
  }
}
