/** One instance: all that its record says, and draining it. */

import { drainDirectory } from '../../../src/catalog/drain.ts'
import { duration, moment, whole } from '../../format.ts'
import { mayWrite } from '../../me.ts'
import { hrefOf } from '../../state.ts'
import { Side } from '../live/side.tsx'
import { Drain } from './drain.tsx'
import type { Instance } from './registry.ts'

export interface DetailProps {
  /** Names of the directory of services. */
  readonly directory: readonly string[]
  readonly instance: Instance
  /** False: it was there when somebody chose it. */
  readonly isThere: boolean
  readonly onClose: () => void
}

export function Detail({ directory, instance, isThere, onClose }: DetailProps) {
  const { name, id, address, status, since, tags, attrs, weight, priority, proto, ttl, agent, text } = instance
  const service = [...directory, ...name.split('/')]
  return (
    <Side title={id} onClose={onClose}>
      {!isThere && <p class="tag bad">no longer registered</p>}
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
          <Status status={status} />
          {since !== '' && ` since ${moment(since)}`}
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
                <dd>{duration(ttl)} after the last heartbeat</dd>
              </>
            )}
          </>
        )}
      </dl>
      {/* Only muster's agents write a TTL into the record. */}
      {ttl > 0 && mayWrite(`${drainDirectory(`/${directory.join('/')}`, instance.name)}/${instance.id}`) && (
        <Drain prefix={`/${directory.join('/')}`} instance={instance} />
      )}
      {!instance.hasRecord && <p class="quiet">This instance has only an address. No health check reports on it.</p>}
      <p class="links">
        <a href={hrefOf('keys', [...service, ...(status === 'passing' || status === 'warning' ? [id] : [])])}>Keys</a>
        <a href={hrefOf('live', service)}>Events</a>
      </p>
    </Side>
  )
}

const COLOURS = { passing: 'good', warning: 'look', critical: 'bad', draining: '' } as const

export function Status({ status, count }: Pick<Instance, 'status'> & { readonly count?: number }) {
  return (
    <span class={`tag health ${COLOURS[status]}`}>{count === undefined ? status : `${whole(count)} ${status}`}</span>
  )
}
