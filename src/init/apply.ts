/** Applies the actions of a plan, or describes them for `--dry-run`. */
import { type Action, type ClusterAction, type FileAction, FileMode } from './plan/draft.ts'
import type { Authority, CertificateRequest } from './plan/inputs.ts'

/** What a plan acts on. */
export interface Effects {
  /** Returns the certificate and its key. */
  issue(ca: Authority, request: CertificateRequest): Promise<string>
  changeMembers(action: ClusterAction): Promise<unknown>
  /** Is atomic. */
  changeFile(action: Exclude<FileAction, { kind: 'issue' }>): Promise<void>
}

export async function applyActions(actions: readonly Action[], effects: Effects): Promise<void> {
  const changes: Exclude<Action, { kind: 'issue' | 'tryCa' }>[] = []
  // All certificates are issued first, so that a CA which cannot sign changes nothing.
  for (const action of actions) {
    if (action.kind === 'tryCa') await effects.issue(action.ca, action.request)
    else if (action.kind !== 'issue') changes.push(action)
    else
      changes.push({
        kind: 'write',
        path: action.path,
        text: await effects.issue(action.ca, action.request),
        mode: FileMode.secret,
      })
  }
  for (const change of changes) await ('path' in change ? effects.changeFile(change) : effects.changeMembers(change))
}

/** One line for each change. They name files, and never show their contents. */
export function describeActions(actions: readonly Action[]): readonly string[] {
  return [...new Set(actions.flatMap((action) => describe(action) ?? []))]
}

function describe(action: Action): string | undefined {
  switch (action.kind) {
    case 'tryCa':
      return undefined
    case 'addMember':
      return `add the member ${action.name} at ${action.peerURLs}`
    case 'removeMember':
      return `remove the member ${action.name}`
    case 'createFolder':
      return `create ${action.path}`
    default:
      return `${action.kind} ${action.path}`
  }
}
