/** Builds the lines of the service list: each service, followed by its instances if it is expanded or a search is active. */
import type { InstanceView, ServiceView } from './registry.ts'

export type ServiceListLine =
  | { readonly kind: 'service'; readonly service: ServiceView; readonly isOpen: boolean }
  | { readonly kind: 'instance'; readonly service: ServiceView; readonly instance: InstanceView }
  /** A placeholder for a service that has no instances. */
  | { readonly kind: 'empty'; readonly service: ServiceView }

/**
 * @param query Search words. Each must occur in the service's name or in an instance's id, address, status, tags or attributes.
 * @param isOpen Whether a service is expanded. Used only without a query.
 */
export function serviceLinesOf(
  services: readonly ServiceView[],
  query: string,
  isOpen: (name: string) => boolean,
): readonly ServiceListLine[] {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean)
  const lines: ServiceListLine[] = []
  for (const service of services) {
    const name = service.name.toLowerCase()
    const remainingWords = words.filter((word) => !name.includes(word))
    const found = service.instances.filter(({ searchText }) =>
      remainingWords.every((word) => searchText.includes(word)),
    )
    if (found.length === 0 && remainingWords.length > 0) continue
    const isExpanded = words.length > 0 || isOpen(service.name)
    lines.push({ kind: 'service', service, isOpen: isExpanded })
    if (!isExpanded) continue
    for (const instance of found) lines.push({ kind: 'instance', service, instance })
    if (found.length === 0) lines.push({ kind: 'empty', service })
  }
  return lines
}
