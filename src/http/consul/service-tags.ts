/** Collects the tags of one service for `/v1/catalog/services`. */
import type { InstanceFilter } from './filter.ts'
import type { ListedService } from './ports.ts'

/** Enough for about 10,000 tags. Further tags are omitted, because all are held in memory and sorted synchronously. */
const TAGS_BYTES_MAX = 1024 * 1024

/** Estimates the memory that a tag takes in a set. */
export function tagBytes(tag: string): number {
  return 80 + 2 * tag.length
}

/** Returns the tags of the matching instances, or undefined if no instance matches. Yields empty chunks to let other work run. */
export function* tagsOf(
  service: ListedService,
  filter: InstanceFilter | undefined,
  onLeftOut: () => void,
): Generator<string, readonly string[] | undefined, void> {
  let tags: Set<string> | undefined
  let bytes = 0
  for (const instanceTags of tagListsOf(service, filter)) {
    if (instanceTags !== undefined) tags ??= new Set()
    for (const tag of instanceTags ?? []) {
      if (tags?.has(tag) === true) continue
      bytes += tagBytes(tag)
      if (bytes > TAGS_BYTES_MAX) break
      tags?.add(tag)
    }
    if (bytes > TAGS_BYTES_MAX) break
    yield ''
  }
  if (bytes > TAGS_BYTES_MAX) onLeftOut()
  return tags && [...tags].sort()
}

/** Yields lists of tags, and undefined for each instance that does not match. */
function* tagListsOf(
  service: ListedService,
  filter: InstanceFilter | undefined,
): Generator<Iterable<string> | undefined> {
  if (service.size > 0 && filter === undefined && service.tags !== undefined) return yield service.tags
  for (const listed of service.instances) {
    const instance = listed.read()
    yield filter === undefined || filter.matches(instance) ? instance.tags : undefined
  }
}
