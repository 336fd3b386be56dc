/** The detail panel of a service instance, with the fields of its record and the drain controls. */

import type { ComponentChildren } from 'preact'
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
  const { name, id, address, status } = instance
  const service = segmentsOf(`${sync.directory}/${name}`)
  return (
    <SidePanel title={id} onClose={onClose}>
      {current === undefined && <p class="tag bad">no longer registered</p>}
      <dl>
        {fieldsOf(instance).map(
          ([title, content, isShown = true]) =>
            isShown && [<dt>{title}</dt>, <dd class={title === 'Tags' ? 'tags' : undefined}>{content}</dd>],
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

type Field = readonly [title: string, content: ComponentChildren, isShown?: boolean]

function fieldsOf(instance: InstanceView): readonly Field[] {
  const { name, address, state, since, check, reason, tags, attrs, weight, priority, proto, ttl, agent, text } =
    instance
  const ofRecord: readonly Field[] = [
    ['Tags', tags.length === 0 ? 'none' : tags.map((tag) => <span class="tag">{tag}</span>)],
    ['Weight', weight === 0 ? '0 (gets no traffic)' : weight],
    ['Priority', `${priority} (lower is preferred)`],
    ...Object.entries(attrs),
    ['Text', text, text !== ''],
    ['Registrator', agent, agent !== ''],
    ['Time to live', `${formatDuration(ttl)} after the last heartbeat`, ttl > 0],
  ]
  return [
    ['Service', name],
    ['Address', [<code>{address || 'none'}</code>, proto === 'udp' && ' (UDP)']],
    ['Status', [<StatusTag state={state} />, since !== '' && ` since ${formatDateTime(since)}`]],
    ['Check', <code>{check}</code>, check !== undefined],
    ['Reason', reason, reason !== undefined],
    ...(instance.hasRecord ? ofRecord : []),
  ]
}

const COLOURS = { passing: 'good', warning: 'warn', unconfirmed: 'warn', critical: 'bad', draining: '' } as const

export function StatusTag({ state, count }: Pick<InstanceView, 'state'> & { readonly count?: number }) {
  return (
    <span class={`tag health ${COLOURS[state]}`}>
      {count === undefined ? state : `${formatInteger(count)} ${state}`}
    </span>
  )
}
