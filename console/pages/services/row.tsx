/** One line of the list: a service with its counts, or an instance. */

import { moment } from '../../format.ts'
import { Status } from './detail.tsx'
import type { Line } from './lines.ts'
import { type Counts, type Instance, WORST_FIRST } from './registry.ts'

export interface LineRowProps {
  readonly line: Line
  readonly isChosen: boolean
  /** Where the keys of its service are. */
  readonly keysHref: string
  /** The page of its service. Undefined: it has none, since it is not below /services. */
  readonly pageHref: string | undefined
  readonly onChoose: (line: Line) => void
}

export function LineRow({ line, isChosen, keysHref, pageHref, onChoose }: LineRowProps) {
  const choose = (): void => onChoose(line)
  if (line.kind === 'nobody') {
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
          <CountTags counts={counts} />
        </button>
        {pageHref !== undefined && (
          <a href={pageHref} aria-label={`Open ${name}`}>
            Open
          </a>
        )}
      </li>
    )
  }
  return <InstanceRow instance={line.instance} isChosen={isChosen} onChoose={choose} />
}

interface InstanceRowProps {
  readonly instance: Instance
  readonly isChosen: boolean
  readonly onChoose: () => void
}

export function InstanceRow({ instance, isChosen, onChoose }: InstanceRowProps) {
  const { id, address, status, tags, since, reason } = instance
  return (
    <li>
      <button type="button" class="instance" aria-pressed={isChosen} onClick={onChoose}>
        <Status status={status} />
        <span class="id">{id}</span>
        <code>{address}</code>
        <span class="labels" title={reason}>
          {reason ?? tags.join(', ')}
        </span>
        <time class="since" title="In this status since">
          {since !== '' && moment(since)}
        </time>
      </button>
    </li>
  )
}

export function CountTags({ counts }: { readonly counts: Counts }) {
  const present = WORST_FIRST.filter((status) => counts[status] > 0)
  if (present.length === 0) return <span class="tag health bad">no instances</span>
  return (
    <>
      {counts.passing + counts.warning === 0 && <span class="tag health bad">none passing</span>}
      {present.map((status) => (
        <Status key={status} status={status} count={counts[status]} />
      ))}
    </>
  )
}
