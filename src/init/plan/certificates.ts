/** The CAs of an admin folder, the certificates that its members need, and their revocation. */
import { messageOf } from '../../platform/coded-error.ts'
import { isoTimeOf, msOfIsoTime } from '../../platform/iso-time.ts'
import type { AdminFolder } from './admin-folder.ts'
import { CA_NAMES, type CaFiles, type CaName, defaultCaFiles } from './cluster-description.ts'
import { FileMode } from './draft.ts'
import { type Authority, BACKDATED_MS, type CertificateRequest } from './inputs.ts'
import type { MemberSpec } from './member-spec.ts'

/** Certificate times have a resolution of one second. */
const SECOND_MS = 1000

export const NO_KEYS_ADVICE =
  'this admin folder lacks the keys of the CAs that members use. Copy the folders, and run muster init --replace-ca sign. If a member refuses its folder, use --replace-ca now'

/** The files of a CA that is to replace the present one. */
export function nextCaFiles(name: CaName): CaFiles {
  return defaultCaFiles(`next-${name}`)
}

/** True between `--adopt` for a lost admin folder and `--replace-ca sign`. Members keep the certificates that they have. */
export function lacksCaKeys(admin: AdminFolder): boolean {
  return CA_NAMES.some((name) => lacksKey(admin, name))
}

export function lacksKey(admin: AdminFolder, name: CaName): boolean {
  const has = (file: string): boolean => admin.draft.bytes(admin.filePath(file)) !== undefined
  return !has(admin.description[name].key) && has(nextCaFiles(name).key)
}

export function readCa(admin: AdminFolder, name: CaName): Authority {
  const files = admin.description[name]
  try {
    return readCaFiles(admin, name, lacksKey(admin, name) ? { ...files, key: nextCaFiles(name).key } : files)
  } catch (error) {
    if (admin.draft.bytes(admin.filePath(nextCaFiles(name).cert)) === undefined) throw error
    throw new RangeError(`${messageOf(error)}. If it was interrupted, repeat muster init --replace-ca now`, {
      cause: error,
    })
  }
}

export function readCaFiles(admin: AdminFolder, name: CaName, { cert, key }: CaFiles): Authority {
  const { draft, inputs } = admin
  return inputs.parsers.authorityIn(name, draft.pemFile(admin.filePath(cert)), draft.pemFile(admin.filePath(key)))
}

/** Writes new CAs. All keys go first, so that a key without its certificate shows an interrupted run. */
export function writeFreshCas(admin: AdminFolder, names: readonly CaName[], filesOf: (name: CaName) => CaFiles): void {
  const { cas } = admin.inputs.fresh
  for (const name of names) installCaFile(admin, filesOf(name).key, cas[name].key, FileMode.secret)
  for (const name of names) installCaFile(admin, filesOf(name).cert, cas[name].cert, FileMode.public)
}

/** Writes a file in the `admin` folder, and keeps a copy of its old contents. */
export function installCaFile(admin: AdminFolder, file: string, pem: string, mode: number): void {
  const { draft, inputs } = admin
  const previousPem = draft.bytes(admin.filePath(file))?.toString()
  if (previousPem !== undefined && previousPem !== pem)
    draft.write(admin.filePath(`former-${inputs.fresh.nowMs}-${file}`), previousPem, FileMode.secret)
  draft.write(admin.filePath(file), pem, mode, true)
}

export function certificateRequest(admin: AdminFolder, spec: MemberSpec, ca: CaName): CertificateRequest {
  const { description, inputs } = admin
  const { name, host, peerHost = host, names = [] } = spec
  return {
    name,
    hosts: ca === 'ca' ? [host, ...names, ...description.extraClientHosts] : [peerHost],
    days: inputs.request.days ?? description.certificateDays,
    notBeforeMinMs: notBeforeMinMsOf(admin, name),
  }
}

/** Removes a member from the record, and revokes all certificates that it has had. */
export function revokeMember(admin: AdminFolder, name: string): void {
  const { revoked, seats } = admin.record
  const revokedUpToMs = Math.max(
    notBeforeMinMsOf(admin, name),
    Math.floor((admin.inputs.fresh.nowMs - BACKDATED_MS) / SECOND_MS) * SECOND_MS,
  )
  admin.updateRecord({
    revoked: { ...revoked, [name]: isoTimeOf(revokedUpToMs) },
    seats: seats.filter((spec) => spec.name !== name),
  })
}

function notBeforeMinMsOf({ record }: AdminFolder, name: string): number {
  return msOfIsoTime(record.revoked?.[name] ?? '') + SECOND_MS || 0
}
