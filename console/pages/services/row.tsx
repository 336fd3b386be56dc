/** One line of the list: a service with its counts, or an instance. */
import { Status } from './detail.tsx'
import type { Line } from './lines.ts'
import type { Counts } from './registry.ts'
import { shortTime, wholeTime } from './times.ts'

export interface LineRowProps {
  readonly line: Line
  readonly isChosen: boolean
  /** Where the keys of its service are. */
  readonly keysHref: string
  readonly onChoose: (line: Line) => void
}

export function LineRow({ line, isChosen, keysHref, onChoose }: LineRowProps) {
  const choose = (): void => onChoose(line)
  if (line.kind === 'nobody') {
    return (
      <li class="row nobody-left">
        <span>
          Nobody any more; <a href={keysHref}>its directory</a> is left
        </span>
      </li>
    )
  }
  if (line.kind === 'service') {
    const { name, counts } = line.service
    return (
      <li>
        <button type="button" class="service" aria-expanded={line.isOpen} onClick={choose}>
          <span class="name">{name}</span>
          <CountTags counts={counts} />
        </button>
      </li>
    )
  }
  const { id, address, status, tags, since, reason } = line.instance
  return (
    <li>
      <button type="button" class="instance" aria-pressed={isChosen} onClick={choose}>
        <Status status={status} />
        <span class="id">{id}</span>
        <code>{address}</code>
        <span class="labels" title={reason}>
          {reason ?? tags.join(', ')}
        </span>
        <span class="since" title={wholeTime(since)}>
          {since !== '' && `since ${shortTime(since)}`}
        </span>
      </button>
    </li>
  )
}

export function CountTags({ counts }: { readonly counts: Counts }) {
  const { passing, warning, critical, draining } = counts
  if (passing + warning + critical + draining === 0) return <span class="tag bad">no instance</span>
  return (
    <>
      <span class={`tag ${passing > 0 ? 'good' : 'bad'}`}>{passing > 0 ? number(passing) : 'none'} passing</span>
      {warning > 0 && <span class="tag look">{number(warning)} warning</span>}
      {critical > 0 && <span class="tag bad">{number(critical)} critical</span>}
      {draining > 0 && <span class="tag">{number(draining)} draining</span>}
    </>
  )
}

function number(count: number): string {
  return count.toLocaleString()
}
