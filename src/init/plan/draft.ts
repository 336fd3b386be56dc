/** The actions of a plan, and the draft that collects them. Reads from a draft see its own writes. */
import { basename, dirname } from 'node:path'
import { decodeText } from '../../platform/decode-text.ts'
import { withErrorContext } from './cluster-description.ts'
import type { Authority, CertificateRequest, Files, PemFile } from './inputs.ts'

export const FileMode = { folder: 0o700, secret: 0o600, public: 0o644 } as const

export type ClusterAction =
  | { readonly kind: 'addMember'; readonly name: string; readonly peerURLs: readonly string[] }
  | { readonly kind: 'removeMember'; readonly name: string; readonly id: string }

export type FileAction =
  /** Fails if the folder exists, so that only one of two concurrent runs goes on. */
  | { readonly kind: 'createFolder'; readonly path: string }
  /** `isInternal`: a symbolic link at the path is replaced, since it may lead to a file that others use. */
  | {
      readonly kind: 'write'
      readonly path: string
      readonly text: string
      readonly mode: number
      readonly isInternal?: boolean
    }
  | { readonly kind: 'issue'; readonly path: string; readonly ca: Authority; readonly request: CertificateRequest }
  | { readonly kind: 'delete'; readonly path: string }

export type Action =
  /** Issues a certificate only to see that the CA can. */
  { readonly kind: 'tryCa'; readonly ca: Authority; readonly request: CertificateRequest } | ClusterAction | FileAction

export interface Plan {
  /** In the order in which they must be applied. Running the command again continues after any of them. */
  readonly actions: readonly Action[]
  readonly notices: readonly string[]
  /** What the operator has to do once the actions are applied. */
  readonly instructions: readonly string[]
}

export class Draft {
  /** These come before any change of a file. */
  readonly firstActions: Action[] = []
  readonly fileActions: FileAction[] = []
  readonly notices = new Set<string>()
  readonly instructions: string[] = []
  readonly #files: Files
  readonly #written = new Map<string, Buffer>()

  constructor(files: Files) {
    this.#files = files
  }

  bytes(path: string): Buffer | undefined {
    return this.#written.get(path) ?? this.#files.read(path)
  }

  text(path: string): string | undefined {
    const bytes = this.bytes(path)
    return bytes && withErrorContext(path, () => decodeText(bytes))
  }

  /** @throws RangeError if the file is missing. */
  pemFile(path: string): PemFile {
    const bytes = this.bytes(path)
    if (bytes === undefined) throw new RangeError(`${path} does not exist`)
    return { path, bytes }
  }

  /** As the folder was before this plan. */
  namesIn(folder: string): readonly string[] | undefined {
    return this.#files.namesIn(folder)
  }

  /** Adds a write, unless the file already has that text. @returns whether the text differs. */
  write(path: string, text: string, mode: number = FileMode.public, isInternal = false): boolean {
    if (this.bytes(path)?.toString() === text) return false
    this.#written.set(path, Buffer.from(text))
    this.fileActions.push({ kind: 'write', path, text, mode, isInternal })
    return true
  }

  changedNamesIn(folder: string): readonly string[] {
    return this.fileActions.filter(({ path }) => dirname(path) === folder).map(({ path }) => basename(path))
  }

  toPlan(): Plan {
    return {
      actions: [...this.firstActions, ...this.fileActions],
      notices: [...this.notices],
      instructions: this.instructions,
    }
  }
}

export function jsonText(value: object): string {
  return `${JSON.stringify(value, undefined, 2)}\n`
}
