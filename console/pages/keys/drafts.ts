/**
 * The edits that the user has not saved. A draft holds all that the editor knows, so that nothing is lost while the user looks at another
 * tab, key or page.
 */
import { signal } from '@preact/signals'
import type { ClusterTarget } from '../../api/http.ts'
import type { KeyNode } from '../../api/keys.ts'
import { KEEP_TTL, type TtlChoice } from './ttl.tsx'

export interface ValueDraft {
  readonly text: string
  readonly ttl: TtlChoice
  /** The version that the user has seen and wants to replace, or undefined if the key did not exist. */
  readonly base: KeyNode | undefined
  /** Whether another client wrote `base` during the edit, so that the editor shows both versions. */
  readonly isComparing: boolean
}

/** By cluster and path. */
const drafts = signal<ReadonlyMap<string, ValueDraft>>(new Map())

// Drafts outlive the Keys page, so a hook of that page could not guard them.
addEventListener('beforeunload', (event) => {
  if ([...drafts.value.values()].some(hasChanges)) event.preventDefault()
})

export function newDraft(base: KeyNode | undefined, text = base?.value ?? ''): ValueDraft {
  return { text, ttl: KEEP_TTL, base, isComparing: false }
}

export function draftOf(cluster: ClusterTarget, path: string): ValueDraft | undefined {
  return drafts.value.get(`${cluster.base} ${path}`)
}

/** @param draft Undefined removes the draft, after it was saved or discarded. */
export function setDraft(cluster: ClusterTarget, path: string, draft: ValueDraft | undefined): void {
  const next = new Map(drafts.value)
  if (draft === undefined) next.delete(`${cluster.base} ${path}`)
  else next.set(`${cluster.base} ${path}`, draft)
  drafts.value = next
}

export function hasChanges(draft: ValueDraft | undefined): boolean {
  return draft !== undefined && (draft.text !== (draft.base?.value ?? '') || draft.ttl.mode !== 'keep')
}

/**
 * What saving the draft would overwrite without the user having seen it. A renewal is no conflict, because programs renew every few
 * seconds. Nor is any other change of the TTL, if the draft keeps it.
 */
export function conflictOf({ base, ttl }: ValueDraft, current: KeyNode | undefined): 'value' | 'ttl' | undefined {
  if (base === undefined || current === undefined) return base === current ? undefined : 'value'
  if (current.value !== base.value) return 'value'
  const isTtlAddedOrRemoved = (current.expiration === undefined) !== (base.expiration === undefined)
  return isTtlAddedOrRemoved && ttl.mode !== 'keep' ? 'ttl' : undefined
}
