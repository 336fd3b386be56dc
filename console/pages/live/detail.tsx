/** One event: what was there before, and what after. */

import type { KeyEvent, Node } from '../../api/keys.ts'
import { duration, moment } from '../../format.ts'
import { Masked } from '../../parts/masked.tsx'
import { hrefOf } from '../../state.ts'
import { Side } from './side.tsx'
import { isDirectory, kindOf } from './words.ts'

/** Longer values are cut: a page with megabytes of text stands still. */
const VALUE_CHARS_MAX = 50_000

export interface DetailProps {
  readonly event: KeyEvent
  readonly ms: number | undefined
  readonly onClose: () => void
}

export function Detail({ event, ms, onClose }: DetailProps) {
  const { action, node, prevNode } = event
  const kind = kindOf(event)
  const isGone = kind === 'deleted' || kind === 'expired'
  return (
    <Side title={node.key} onClose={onClose}>
      <dl>
        <dt>Event</dt>
        <dd>
          {isDirectory(event) && 'directory '}
          {kind} <span class="quiet">({action})</span>
        </dd>
        <dt>Time</dt>
        <dd>{ms === undefined ? 'before this page was opened' : moment(ms)}</dd>
        {event.author !== undefined && (
          <>
            <dt>Author</dt>
            <dd>{event.author}</dd>
          </>
        )}
        <dt>Index</dt>
        <dd>{node.modifiedIndex}</dd>
      </dl>
      <State label="Before" node={prevNode} />
      <State label="After" node={isGone ? undefined : node} />
      <a href={hrefOf('keys', node.key.split('/').slice(1))}>Open in Keys</a>
    </Side>
  )
}

function State({ label, node }: { readonly label: string; readonly node: Node | undefined }) {
  const value = node?.value ?? ''
  return (
    <section class="event-state">
      <h3>
        {label}
        {node?.ttl !== undefined && <span class="quiet"> · TTL {duration(node.ttl)}</span>}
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
