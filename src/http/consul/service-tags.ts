/** The tags that the list of services shows for one service. Pure. */
import type { InstanceFilter } from './filter.ts'
import type { ListedService } from './ports.ts'

/** Further ones are left out: some 10,000 tags. They are gathered in memory, and sorted in one go. */
const TAGS_BYTES_MAX = 1024 * 1024

/** The memory of a tag in a table. */
export function tagBytes(tag: string): number {
  return 80 + 2 * tag.length
}

/** Of the instances that match; undefined if none does. It yields empty pieces, to give way to other work. */
export function* tagsOf(
  service: ListedService,
  filter: InstanceFilter | undefined,
  onLeftOut: () => void,
): Generator<string, readonly string[] | undefined, void> {
  let tags: Set<string> | undefined
  let bytes = 0
  for (const some of listsOf(service, filter)) {
    if (some !== undefined) tags ??= new Set()
    for (const tag of some ?? []) {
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

/** Undefined stands for an instance that does not match. */
function* listsOf(service: ListedService, filter: InstanceFilter | undefined): Generator<Iterable<string> | undefined> {
  if (service.size > 0 && filter === undefined && service.tags !== undefined) return yield service.tags
  for (const listed of service.instances) {
    const instance = listed.read()
    yield filter === undefined || filter.matches(instance) ? instance.tags : undefined
  }
}
