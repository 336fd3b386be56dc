/** Builds the lines of the service list: each service, followed by its notes and instances if it is expanded or a search is active. */
import { printable } from '../../../src/platform/printable.ts'
import type { InstanceView } from './registry.ts'
import type { ServiceEntry } from './use-services.ts'

export const RECORDS_DENIED_TEXT =
  'Your user can read addresses but not instance records, so status, tags and weights are missing.'

export type ServiceListLine =
  | { readonly kind: 'service'; readonly service: ServiceEntry; readonly isOpen: boolean }
  | { readonly kind: 'instance'; readonly service: ServiceEntry; readonly instance: InstanceView }
  | { readonly kind: 'note'; readonly service: ServiceEntry; readonly text: string }

/**
 * @param query Search words. Each must occur in the service's name, labels or notes, or in the `searchText` of an instance.
 * @param isOpen Whether a service is expanded. Used only without a query.
 */
export function serviceLinesOf(
  services: readonly ServiceEntry[],
  query: string,
  isOpen: (name: string) => boolean,
): readonly ServiceListLine[] {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean)
  const lines: ServiceListLine[] = []
  for (const service of services) {
    const notes = notesOf(service)
    const ownText = [service.name, ...service.items.map(({ label }) => label), ...notes].join('\n').toLowerCase()
    const remainingWords = words.filter((word) => !ownText.includes(word))
    const found = service.instances.filter(({ searchText }) =>
      remainingWords.every((word) => searchText.includes(word)),
    )
    if (found.length === 0 && remainingWords.length > 0) continue
    const isExpanded = words.length > 0 || isOpen(service.name)
    lines.push({ kind: 'service', service, isOpen: isExpanded })
    if (!isExpanded) continue
    for (const text of notes) lines.push({ kind: 'note', service, text })
    for (const instance of found) lines.push({ kind: 'instance', service, instance })
  }
  return lines
}

/** What the rows of the instances do not tell. */
function notesOf(service: ServiceEntry): readonly string[] {
  const { items, instances, counts } = service
  const isExplained = Boolean(counts.critical ?? counts.unconfirmed)
  const notes = items.filter(({ topic }) => topic !== 'service' || !isExplained).map(({ text }) => printable(text))
  return notes.length + instances.length > 0 ? notes : [noInstancesText(service)]
}

export function noInstancesText(service: ServiceEntry | undefined): string {
  return service?.isWorker ? 'This is a worker. Its copies register no address.' : 'No instances are registered.'
}
