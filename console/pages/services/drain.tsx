/** Takes an instance out of service and puts it back, as `muster drain` and `muster undrain` do. */

import { useSignal } from '@preact/signals'
import { drainDirectory, drainRefusal, LOCAL_DRAIN_REASON } from '../../../src/catalog/drain.ts'
import { REASON_CHARS_MAX } from '../../../src/catalog/record.ts'
import { HttpApiError } from '../../api/http.ts'
import { deleteKey, putKey } from '../../api/keys.ts'
import { describeWriteFailure, V2ErrorCode } from '../../api/messages.ts'
import { CommandBox } from '../../parts/command.tsx'
import { boundTo } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { mayWrite } from '../../permissions.ts'
import { cluster } from '../../state.ts'
import type { InstanceDetailProps } from './detail.tsx'
import type { InstanceView } from './registry.ts'

export function DrainControls({ sync, selected: { name, id }, current }: Omit<InstanceDetailProps, 'onClose'>) {
  const key = `${drainDirectory(sync.directory, name)}/${id}`
  const isBusy = useSignal(false)
  const errorMessage = useSignal('')
  /** It outlasts the form, which is hidden while the instance restarts. */
  const reason = useSignal('')
  if (!mayWrite(key)) return null

  const write = async (request: Promise<unknown>): Promise<void> => {
    errorMessage.value = ''
    isBusy.value = true
    try {
      await request
      reason.value = ''
    } catch (error) {
      // Putting an instance back twice is not an error.
      if (!(error instanceof HttpApiError && error.code === V2ErrorCode.notFound))
        errorMessage.value = describeWriteFailure(error)
    }
    void sync.loaded?.hidden.refresh(name)
    isBusy.value = false
  }
  const drain = (event: SubmitEvent): void => {
    event.preventDefault()
    void write(putKey(cluster.value, key, { value: reason.value }))
  }
  const refusal = drainRefusal(id, current)

  return (
    <>
      <h3>Draining</h3>
      {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
      {current?.hasDrainKey ? (
        <>
          <p role="status">
            {current.status === 'draining' || refusal !== undefined
              ? 'It stays drained until you put it back, even if its agent restarts.'
              : 'Drain requested; waiting for the agent.'}
          </p>
          <button type="button" disabled={isBusy.value} onClick={() => write(deleteKey(cluster.value, key, {}))}>
            Put back into service
          </button>
        </>
      ) : refusal !== undefined ? (
        <p class="quiet">It cannot be drained: {refusal}.</p>
      ) : current?.reason === LOCAL_DRAIN_REASON ? (
        <LocalDrainNotice instance={current} />
      ) : (
        <form class="bar" onSubmit={drain}>
          <label class="grows">
            Reason
            <input maxLength={REASON_CHARS_MAX} {...boundTo(reason)} />
          </label>
          <button type="submit" disabled={isBusy.value}>
            Drain
          </button>
        </form>
      )}
    </>
  )
}

function LocalDrainNotice({ instance: { name, id, agent } }: { readonly instance: InstanceView }) {
  const names = [name, id].some((word) => word.startsWith('-')) ? ['--', name, id] : [name, id]
  return (
    <>
      <p>
        It was drained locally, so it must be put back there. Run this {agent === '' ? 'there' : `on ${agent}`}, as the
        agent's user:
      </p>
      <CommandBox lines={[['muster', 'agent', 'undrain', ...names]]} />
    </>
  )
}
