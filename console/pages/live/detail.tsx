/** The details of one event, with the key's state before and after it. */

import type { KeyEvent, KeyNode } from '../../api/keys.ts'
import { formatDateTime, formatDuration } from '../../format.ts'
import { Masked } from '../../parts/masked.tsx'
import { hrefOf } from '../../state.ts'
import { isDirectory, kindOf } from './event-kind.ts'
import { SidePanel } from './side-panel.tsx'

/** Longer values are truncated, because megabytes of text would freeze the page. */
const VALUE_CHARS_MAX = 50_000

export interface EventDetailProps {
  readonly event: KeyEvent
  readonly timeMs: number | undefined
  readonly onClose: () => void
}

export function EventDetail({ event, timeMs, onClose }: EventDetailProps) {
  const { action, node, prevNode } = event
  const kind = kindOf(event)
  const isRemoved = kind === 'deleted' || kind === 'expired'
  return (
    <SidePanel title={node.key} onClose={onClose}>
      <dl>
        <dt>Event</dt>
        <dd>
          {isDirectory(event) && 'directory '}
          {kind} <span class="quiet">({action})</span>
        </dd>
        <dt>Time</dt>
        <dd>{timeMs === undefined ? 'unknown: the page was not connected then' : formatDateTime(timeMs)}</dd>
        {event.author !== undefined && (
          <>
            <dt>Author</dt>
            <dd>{event.author}</dd>
          </>
        )}
        <dt>Index</dt>
        <dd>{node.modifiedIndex}</dd>
      </dl>
      <NodeState label="Before" node={prevNode} />
      <NodeState label="After" node={isRemoved ? undefined : node} />
      <a href={hrefOf('keys', node.key.split('/').slice(1))}>Open in Keys</a>
    </SidePanel>
  )
}

function NodeState({ label, node }: { readonly label: string; readonly node: KeyNode | undefined }) {
  const value = node?.value ?? ''
  return (
    <section class="event-state">
      <h3>
        {label}
        {node?.ttl !== undefined && <span class="quiet"> · TTL {formatDuration(node.ttl)}</span>}
      </h3>
      {node === undefined ? (
        <p class="quiet">does not exist</p>
      ) : node.dir === true ? (
        <p class="quiet">a directory</p>
      ) : value === '' ? (
        <p class="quiet">an empty value</p>
      ) : (
        <Masked path={node.key} values={[value]}>
          {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a box that scrolls has to be reached by keyboard */}
          <pre tabIndex={0}>{value.slice(0, VALUE_CHARS_MAX)}</pre>
        </Masked>
      )}
      {value.length > VALUE_CHARS_MAX && (
        <p class="quiet">
          The first {VALUE_CHARS_MAX.toLocaleString('en')} of {value.length.toLocaleString('en')} characters.
        </p>
      )}
    </section>
  )
}
