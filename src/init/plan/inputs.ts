/** Everything that a plan depends on: the operator's request, the files, the cluster's state, and the time and random values. */
import type { MemberJson } from '../../api.ts'
import type { FolderIdentity } from '../../member-folder/acceptance.ts'
import type { FolderTexts } from '../../member-folder/files.ts'
import type { CaName } from './cluster-description.ts'
import type { MemberSpec } from './member-spec.ts'

export type CaStep = 'trust' | 'sign' | 'finish' | 'now'

export type InitMode =
  /** `names` are further names in the certificate of every member. */
  | { readonly kind: 'create'; readonly specs: readonly MemberSpec[]; readonly names?: readonly string[] | undefined }
  | { readonly kind: 'add'; readonly spec: MemberSpec }
  | { readonly kind: 'remove'; readonly name: string }
  | { readonly kind: 'replaceCa'; readonly step: CaStep }
  /** `refresh` updates the folders of the present members, and `update` may also add a member. */
  | { readonly kind: 'adopt' | 'update' | 'refresh' | 'renew' }

export interface InitRequest {
  /** Holds the admin folder and the members' folders. */
  readonly directory: string
  readonly mode: InitMode
  /** The validity period of new certificates. If undefined, the cluster description sets it. */
  readonly days?: number | undefined
  /** Work from this copy of the admin folder, even if members have a generation that it lacks. */
  readonly force?: boolean | undefined
}

export interface Files {
  /** Undefined if the file is missing. */
  read(path: string): Buffer | undefined
  /** Undefined if the folder is missing. */
  namesIn(folder: string): readonly string[] | undefined
}

export interface ClusterState {
  /** Undefined if no member gave the list to this folder's login. */
  readonly members: readonly MemberJson[] | undefined
  readonly whyNoMembers: string
  readonly answers: readonly MemberAnswer[]
  /** The CAs with which the answers were verified, in PEM. */
  readonly clientCa?: string | undefined
}

/** What a server at a member's address has told. */
export interface MemberAnswer {
  readonly url: string
  readonly name: string | undefined
  /** Needs no login. Missing for a member of 1.3.0, or one without a folder. */
  readonly identity?: (FolderIdentity & { readonly isRefusing: boolean }) | undefined
  /** The files that it has accepted, without its keys, and the names in its certificate for clients. */
  readonly contents?: { readonly files: FolderTexts; readonly hosts: readonly string[] } | undefined
  /** Undefined unless it answers over TLS. `isInUse`: the CA has signed the member's certificate. */
  readonly loadedCas?:
    | readonly { readonly name: CaName; readonly sha256: string; readonly isInUse: boolean }[]
    | undefined
  /** It tells no generation, and it has another CA or rejects root's token. */
  readonly rejectsAdminFolder?: boolean
}

/** A plan uses only those that it needs. */
export interface FreshValues {
  readonly nowMs: number
  readonly generationId: string
  readonly clusterToken: string
  readonly rootToken: string
  readonly cas: Readonly<Record<CaName, { readonly cert: string; readonly key: string }>>
}

/** A CA that can sign. Certificates and the key are PEM. */
export interface Authority {
  readonly name: CaName
  readonly key: string
  readonly trusted: readonly string[]
  /** From the certificate of `key` to its root. */
  readonly chain: readonly [signer: string, ...string[]]
  /** The fingerprint of the signer. */
  readonly sha256: string
  readonly expiresMs: number
  /** The CAs that may sign members directly. Undefined if there is no intermediate CA, in which case all may. */
  readonly issuers: readonly string[] | undefined
}

export interface CertificateRequest {
  readonly name: string
  readonly hosts: readonly string[]
  readonly days: number
  /** The earliest allowed start of validity. Certificates for this name that start earlier have been revoked. */
  readonly notBeforeMinMs: number
}

export interface PemFile {
  readonly path: string
  readonly bytes: Buffer
}

/** Deterministic, but slow. A simulation puts cheap ones in their place. All may throw an error for the user. */
export interface Parsers {
  certificatesIn(name: CaName, file: PemFile): readonly string[]
  authorityIn(name: CaName, cert: PemFile, key: PemFile): Authority
  /** Whether a certificate with its key still satisfies the request, and is not due for renewal. */
  isUpToDate(ca: Authority, pem: string, request: CertificateRequest, nowMs: number): boolean
  /** Why musterd would not take this `musterd.yaml`. */
  optionsProblem(text: string): string | undefined
}

export interface PlanInputs {
  readonly request: InitRequest
  readonly files: Files
  readonly cluster: ClusterState
  readonly fresh: FreshValues
  readonly parsers: Parsers
}

/** Certificates are backdated for machines whose clocks are behind. */
export const BACKDATED_MS = 3_600_000
