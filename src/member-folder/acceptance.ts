/** Decides whether a member accepts the files in its folder, or keeps those that it accepted last. */
import {
  digestOf,
  FolderFile,
  type FolderTexts,
  generationZero,
  manifestIn,
  mismatchedFile,
  optionsIn,
  revokedIn,
} from './files.ts'
import { compareGenerations, type Generation } from './generation.ts'

/** What anybody may know of a member's folder. */
export interface FolderIdentity {
  /** A digest of the cluster token. Empty if the folder has none. */
  readonly cluster: string
  readonly member: string
  /** Undefined if the files are not all of one generation. */
  readonly generation?: Generation | undefined
}

export interface Folder extends FolderIdentity {
  readonly files: FolderTexts
  /** Why there is no generation. */
  readonly defect?: string
}

export interface FolderRefusal {
  /** The folder is meant for other data. At a start, the data decide whether the member may run. */
  readonly isForeign: boolean
  /** What is wrong with the folder, and what to do. */
  readonly reason: string
}

/** Whether a file holds a certificate with its key, and one of the CAs has signed it. */
export type PairCheck = (pair: string, cas: string) => boolean

const PAIRS = [
  [FolderFile.serverPair, FolderFile.ca],
  [FolderFile.peerPair, FolderFile.peerCa],
] as const
const COPY_AGAIN = "Run muster init in the current copy of the admin folder, and copy this member's whole folder again"

export function clusterOf(clusterToken: unknown): string {
  return digestOf(String(clusterToken))
}

export function areOfDifferentClusters(one: FolderIdentity, other: FolderIdentity): boolean {
  return one.cluster !== other.cluster && one.cluster !== '' && other.cluster !== ''
}

/** @throws Error if `musterd.yaml` is not YAML. */
export function inspectFolder(files: FolderTexts): Folder {
  const manifest = manifestIn(files)
  // The options may be cut short, or an operator may have deleted those for the bootstrap.
  const { name, 'initial-cluster-token': token } = {
    ...manifest?.options,
    ...optionsIn(files[FolderFile.options] ?? ''),
  }
  const folder = { files, cluster: token === undefined ? '' : clusterOf(token), member: String(name) }
  if (files[FolderFile.manifest] === undefined)
    return { ...folder, generation: generationZero(files[FolderFile.ca], files[FolderFile.peerCa], revokedIn(files)) }
  if (manifest === undefined) return { ...folder, defect: `${FolderFile.manifest} is damaged` }
  const file = mismatchedFile(files, manifest)
  return file === undefined
    ? { ...folder, generation: manifest.generation }
    : { ...folder, defect: `${file} is not the one of generation ${manifest.generation.number}` }
}

export function refusalOf(offered: Folder, kept: Folder, isSigned: PairCheck): FolderRefusal | undefined {
  const refusal = (what: string, isForeign = false): FolderRefusal => ({ isForeign, reason: `${what}. ${COPY_AGAIN}` })
  if (areOfDifferentClusters(offered, kept)) return refusal('it belongs to another cluster', true)
  if (offered.generation === undefined) return refusal(`${offered.defect}`)
  const regression = kept.generation && regressionOf(offered.generation, kept.generation)
  if (regression !== undefined) return refusal(regression)
  if (offered.member !== kept.member) return refusal(`it is the folder of member "${offered.member}"`, true)
  const isUsable = ({ files }: Folder, [pair, cas]: (typeof PAIRS)[number]): boolean =>
    isSigned(files[pair] ?? '', files[cas] ?? '')
  const [unusable] = PAIRS.find((names) => !isUsable(offered, names) && isUsable(kept, names)) ?? []
  return unusable && refusal(`${unusable} is incomplete, or is not signed by any CA in the folder`)
}

function regressionOf(offered: Generation, kept: Generation): string | undefined {
  // Nothing orders two folders from before generations.
  if (offered.number === 0 && kept.number === 0) return undefined
  const order = compareGenerations(offered, kept)
  if (order === 'older') return `it has generation ${offered.number}, which is older than this member's ${kept.number}`
  if (order !== 'diverged') return undefined
  return `its generation ${offered.number} comes from another copy of the admin folder than this member's ${kept.number}`
}
