/** The rows of the service list. A row shows a service with its state, a note on it, or an instance. */

import { formatDateTime, formatInteger } from '../../format.ts'
import { StatusTag } from './detail.tsx'
import type { ServiceListLine } from './lines.ts'
import { type InstanceView, STATES_WORST_FIRST, type StateCounts } from './registry.ts'
import type { ServiceEntry } from './use-services.ts'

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
  if (line.kind === 'note') {
    const { instances, items, isWorker } = line.service
    return (
      <li class="row note">
        <span title={line.text}>{line.text}</span>
        {instances.length + items.length === 0 && !isWorker && <a href={keysHref}>Open in Keys</a>}
      </li>
    )
  }
  if (line.kind === 'service') {
    const { name } = line.service
    return (
      <li class="service-line">
        <button type="button" class="service" aria-expanded={line.isOpen} onClick={choose}>
          <span class="name">{name}</span>
          <span class="states">
            <ServiceTags service={line.service} />
          </span>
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
  const { id, address, state, tags, since, reason } = instance
  return (
    <li>
      <button type="button" class="instance" aria-pressed={isSelected} onClick={onSelect}>
        <StatusTag state={state} />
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

/** What needs attention comes first, because a narrow screen cuts off the last tags. */
export function ServiceTags({
  service: { items, instances, counts, copies, isWorker },
}: {
  readonly service: ServiceEntry
}) {
  const copiesText = `${formatInteger(copies)} ${copies === 1 ? 'copy' : 'copies'}`
  return (
    <>
      {items.map(({ topic, label, severity, text }) => (
        <span key={topic} class={`tag health ${severity === 'critical' ? 'bad' : 'warn'}`} title={text}>
          {label}
        </span>
      ))}
      {instances.length === 0 && <span class="tag health">{isWorker ? `worker, ${copiesText}` : 'no instances'}</span>}
      <StateCountTags counts={counts} />
    </>
  )
}

export function StateCountTags({ counts }: { readonly counts: StateCounts }) {
  return STATES_WORST_FIRST.map((state) =>
    counts[state] ? <StatusTag key={state} state={state} count={counts[state]} /> : null,
  )
}
