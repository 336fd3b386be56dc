/** The detail panel of a service instance, with the fields of its record and the drain controls. */

import { formatDateTime, formatDuration, formatInteger } from '../../format.ts'
import { hrefOf } from '../../state.ts'
import { segmentsOf } from '../keys/paths.ts'
import { SidePanel } from '../live/side-panel.tsx'
import { DrainControls } from './drain.tsx'
import type { InstanceView } from './registry.ts'
import type { RegistrySync } from './registry-sync.ts'

export interface InstanceDetailProps {
  readonly sync: RegistrySync
  /** The instance when it was selected. */
  readonly selected: InstanceView
  /** Undefined if the instance has been deregistered since. */
  readonly current: InstanceView | undefined
  readonly onClose: () => void
}

export function InstanceDetail({ sync, selected, current, onClose }: InstanceDetailProps) {
  const instance = current ?? selected
  const { name, id, address, status, since, tags, attrs, weight, priority, proto, ttl, agent, text } = instance
  const service = segmentsOf(`${sync.directory}/${name}`)
  return (
    <SidePanel title={id} onClose={onClose}>
      {current === undefined && <p class="tag bad">no longer registered</p>}
      <dl>
        <dt>Service</dt>
        <dd>{name}</dd>
        <dt>Address</dt>
        <dd>
          <code>{address || 'none'}</code>
          {proto === 'udp' && ' (UDP)'}
        </dd>
        <dt>Status</dt>
        <dd>
          <StatusTag state={instance.state} />
          {since !== '' && ` since ${formatDateTime(since)}`}
        </dd>
        {instance.check !== undefined && (
          <>
            <dt>Check</dt>
            <dd>
              <code>{instance.check}</code>
            </dd>
          </>
        )}
        {instance.reason !== undefined && (
          <>
            <dt>Reason</dt>
            <dd>{instance.reason}</dd>
          </>
        )}
        {instance.hasRecord && (
          <>
            <dt>Tags</dt>
            <dd class="tags">{tags.length === 0 ? 'none' : tags.map((tag) => <span class="tag">{tag}</span>)}</dd>
            <dt>Weight</dt>
            <dd>{weight === 0 ? '0 (gets no traffic)' : weight}</dd>
            <dt>Priority</dt>
            <dd>{priority} (lower is preferred)</dd>
            {Object.entries(attrs).map(([key, value]) => (
              <>
                <dt>{key}</dt>
                <dd>{value}</dd>
              </>
            ))}
            {text !== '' && (
              <>
                <dt>Text</dt>
                <dd>{text}</dd>
              </>
            )}
            {agent !== '' && (
              <>
                <dt>Registrator</dt>
                <dd>{agent}</dd>
              </>
            )}
            {ttl > 0 && (
              <>
                <dt>Time to live</dt>
                <dd>{formatDuration(ttl)} after the last heartbeat</dd>
              </>
            )}
          </>
        )}
      </dl>
      <DrainControls sync={sync} selected={selected} current={current} />
      {!instance.hasRecord && address !== '' && (
        <p class="quiet">This instance has only an address. No health check reports on it.</p>
      )}
      <p class="links">
        <a href={hrefOf('keys', [...service, ...(status === 'passing' || status === 'warning' ? [id] : [])])}>Keys</a>
        <a href={hrefOf('live', service)}>Events</a>
      </p>
    </SidePanel>
  )
}

const COLOURS = { passing: 'good', warning: 'warn', unconfirmed: 'warn', critical: 'bad', draining: '' } as const

export function StatusTag({ state, count }: Pick<InstanceView, 'state'> & { readonly count?: number }) {
  return (
    <span class={`tag health ${COLOURS[state]}`}>
      {count === undefined ? state : `${formatInteger(count)} ${state}`}
    </span>
  )
}
