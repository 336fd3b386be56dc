/**
 * Publishes this member's name and client URLs to the member list (`/v2/members`), and retries until the list has them. A restart with the
 * same attributes writes nothing.
 */
import type { Replica } from '../../replica/replica.ts'

export interface PublishedAttributes {
  readonly name: string
  readonly clientUrls: readonly string[]
}

/** The delay between attempts. An attempt itself waits for a leader as long as any request does. */
const RETRY_MS = 200

/** Starts publishing in the background. `cancel` stops further attempts. `done` is called once the member list has the attributes. */
export function publishAttributes(
  replica: Replica,
  attributes: PublishedAttributes,
  done: () => void = () => {},
): { cancel(): void } {
  let timer: NodeJS.Timeout | undefined
  let cancelled = false
  const { name, clientUrls } = attributes
  const attempt = (): void => {
    const listed = replica.store.members.get(replica.id)
    const isUpToDate = listed !== undefined && listed.name === name && listed.clientURLs.join() === clientUrls.join()
    if (cancelled) return
    if (isUpToDate) {
      done()
      return
    }
    replica.write({ kind: 'putMember', id: replica.id, peerUrls: undefined, name, clientUrls }, (result) => {
      if (result.ok) done()
      else if (!cancelled) timer = setTimeout(attempt, RETRY_MS)
    })
  }
  attempt()
  return {
    cancel: () => {
      cancelled = true
      clearTimeout(timer)
    },
  }
}
