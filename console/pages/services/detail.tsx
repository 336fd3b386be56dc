/** The detail panel of a service instance, with the fields of its record and the drain controls. */

import { drainDirectory } from '../../../src/catalog/drain.ts'
import { formatDateTime, formatDuration, formatInteger } from '../../format.ts'
import { mayWrite } from '../../permissions.ts'
import { hrefOf } from '../../state.ts'
import { SidePanel } from '../live/side-panel.tsx'
import { DrainControls } from './drain.tsx'
import type { InstanceView } from './registry.ts'

export interface InstanceDetailProps {
  /** The path segments of the directory that holds the services. */
  readonly directory: readonly string[]
  readonly instance: InstanceView
  /** False if the instance has been deregistered since it was selected. */
  readonly isRegistered: boolean
  readonly onClose: () => void
}

export function InstanceDetail({ directory, instance, isRegistered, onClose }: InstanceDetailProps) {
  const { name, id, address, status, since, tags, attrs, weight, priority, proto, ttl, agent, text } = instance
  const service = [...directory, ...name.split('/')]
  return (
    <SidePanel title={id} onClose={onClose}>
      {!isRegistered && <p class="tag bad">no longer registered</p>}
      <dl>
        <dt>Service</dt>
        <dd>{name}</dd>
        <dt>Address</dt>
        <dd>
          <code>{address}</code>
          {proto === 'udp' && ' (UDP)'}
        </dd>
        <dt>Status</dt>
        <dd>
          <StatusTag status={status} />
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
      {/* Only muster's agents write a TTL into the record. */}
      {ttl > 0 && mayWrite(`${drainDirectory(`/${directory.join('/')}`, instance.name)}/${instance.id}`) && (
        <DrainControls prefix={`/${directory.join('/')}`} instance={instance} />
      )}
      {!instance.hasRecord && <p class="quiet">This instance has only an address. No health check reports on it.</p>}
      <p class="links">
        <a href={hrefOf('keys', [...service, ...(status === 'passing' || status === 'warning' ? [id] : [])])}>Keys</a>
        <a href={hrefOf('live', service)}>Events</a>
      </p>
    </SidePanel>
  )
}

const COLOURS = { passing: 'good', warning: 'warn', critical: 'bad', draining: '' } as const

export function StatusTag({ status, count }: Pick<InstanceView, 'status'> & { readonly count?: number }) {
  return (
    <span class={`tag health ${COLOURS[status]}`}>
      {count === undefined ? status : `${formatInteger(count)} ${status}`}
    </span>
  )
}
