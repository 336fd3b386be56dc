/** Takes an instance out of service and puts it back, as `muster drain` and `muster undrain` do. */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { drainDirectory, LOCAL_DRAIN_REASON } from '../../../src/catalog/drain.ts'
import { REASON_CHARS_MAX } from '../../../src/catalog/record.ts'
import { HttpApiError } from '../../api/http.ts'
import { deleteKey, getKey, putKey } from '../../api/keys.ts'
import { describeError, describeWriteFailure, V2ErrorCode } from '../../api/messages.ts'
import { Notice } from '../../parts/notice.tsx'
import { cluster } from '../../state.ts'
import { CopyableCommand } from './command.tsx'
import type { InstanceView } from './registry.ts'

export interface DrainProps {
  /** The normalized path of the directory that holds the services. */
  readonly prefix: string
  readonly instance: InstanceView
}

export function DrainControls({ prefix, instance }: DrainProps) {
  const { name, id, status, reason } = instance
  const key = `${drainDirectory(prefix, name)}/${id}`
  /**
   * Whether the store has a drain key for the instance, or undefined if unknown. The instance's record reflects it only after the agent has
   * reacted.
   */
  const hasDrainKey = useSignal<boolean | undefined>(undefined)
  const isBusy = useSignal(false)
  const errorMessage = useSignal('')
  /** Numbers the requests, so that an old response does not overwrite a newer one. */
  const requestCount = useSignal(0)

  const trackRequest = async (
    request: Promise<unknown>,
    hasKeyOnSuccess: boolean,
    explain = describeError,
  ): Promise<void> => {
    const requestId = ++requestCount.value
    try {
      await request
      if (requestId === requestCount.value) hasDrainKey.value = hasKeyOnSuccess
    } catch (error) {
      if (!(error instanceof HttpApiError && error.code === V2ErrorCode.notFound)) errorMessage.value = explain(error)
      else if (requestId === requestCount.value) hasDrainKey.value = false
    }
  }
  const applyChange = async (request: Promise<unknown>, hasKeyOnSuccess: boolean): Promise<void> => {
    errorMessage.value = ''
    isBusy.value = true
    await trackRequest(request, hasKeyOnSuccess, describeWriteFailure)
    isBusy.value = false
  }
  useEffect(() => {
    if (!isBusy.value) void trackRequest(getKey(cluster.value, key, { quorum: 'true' }), true)
  }, [key, status, reason])
  const drain = (event: SubmitEvent): void => {
    event.preventDefault()
    const value = String(new FormData(event.currentTarget as HTMLFormElement).get('reason'))
    void applyChange(putKey(cluster.value, key, { value }), true)
  }

  return (
    <>
      <h3>Draining</h3>
      {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
      {hasDrainKey.value === true && (
        <>
          <p role="status">
            {status === 'draining'
              ? 'It stays drained until you put it back, even if its agent restarts.'
              : 'Drain requested; waiting for the agent.'}
          </p>
          <button
            type="button"
            disabled={isBusy.value}
            onClick={() => applyChange(deleteKey(cluster.value, key, {}), false)}
          >
            Put back into service
          </button>
        </>
      )}
      {hasDrainKey.value === false && reason === LOCAL_DRAIN_REASON && <LocalDrainNotice instance={instance} />}
      {hasDrainKey.value === false && reason !== LOCAL_DRAIN_REASON && (
        <form class="bar" onSubmit={drain}>
          <label class="grows">
            Reason
            <input name="reason" maxLength={REASON_CHARS_MAX} />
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
      <CopyableCommand words={['muster', 'agent', 'undrain', ...names]} />
    </>
  )
}
