/** The rows of the service list. A row shows either a service with its status counts, or an instance. */

import { formatDateTime } from '../../format.ts'
import { StatusTag } from './detail.tsx'
import type { ServiceListLine } from './lines.ts'
import { type InstanceView, STATUSES_WORST_FIRST, type StatusCounts } from './registry.ts'

export interface ServiceListRowProps {
  readonly line: ServiceListLine
  readonly isSelected: boolean
  /** The link to the service's directory on the Keys page. */
  readonly keysHref: string
  /** The link to the service's page. Undefined for a service outside /services, which has no page. */
  readonly pageHref: string | undefined
  readonly onSelect: (line: ServiceListLine) => void
}

export function ServiceListRow({ line, isSelected, keysHref, pageHref, onSelect }: ServiceListRowProps) {
  const choose = (): void => onSelect(line)
  if (line.kind === 'empty') {
    return (
      <li class="row nobody-left">
        <span>
          No instances are registered. <a href={keysHref}>Open in Keys</a>
        </span>
      </li>
    )
  }
  if (line.kind === 'service') {
    const { name, counts } = line.service
    return (
      <li class="service-line">
        <button type="button" class="service" aria-expanded={line.isOpen} onClick={choose}>
          <span class="name">{name}</span>
          <StatusCountTags counts={counts} />
        </button>
        {pageHref !== undefined && (
          <a href={pageHref} aria-label={`Open ${name}`}>
            Open
          </a>
        )}
      </li>
    )
  }
  return <InstanceRow instance={line.instance} isSelected={isSelected} onSelect={choose} />
}

interface InstanceRowProps {
  readonly instance: InstanceView
  readonly isSelected: boolean
  readonly onSelect: () => void
}

export function InstanceRow({ instance, isSelected, onSelect }: InstanceRowProps) {
  const { id, address, status, tags, since, reason } = instance
  return (
    <li>
      <button type="button" class="instance" aria-pressed={isSelected} onClick={onSelect}>
        <StatusTag status={status} />
        <span class="id">{id}</span>
        <code>{address}</code>
        <span class="labels" title={reason}>
          {reason ?? tags.join(', ')}
        </span>
        <time class="since" title="In this status since">
          {since !== '' && formatDateTime(since)}
        </time>
      </button>
    </li>
  )
}

export function StatusCountTags({ counts }: { readonly counts: StatusCounts }) {
  const present = STATUSES_WORST_FIRST.filter((status) => counts[status] > 0)
  if (present.length === 0) return <span class="tag health bad">no instances</span>
  return (
    <>
      {counts.passing + counts.warning === 0 && <span class="tag health bad">none passing</span>}
      {present.map((status) => (
        <StatusTag key={status} status={status} count={counts[status]} />
      ))}
    </>
  )
}
