/** Takes an instance out of service and puts it back, as `muster drain` and `muster undrain` do. */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { drainDirectory, LOCAL_DRAIN } from '../../../src/catalog/drain.ts'
import { REASON_CHARS_MAX } from '../../../src/catalog/record.ts'
import { ApiError } from '../../api/http.ts'
import { deleteKey, getKey, putKey } from '../../api/keys.ts'
import { Code, failureOf, messageOf } from '../../api/messages.ts'
import { Notice } from '../../parts/notice.tsx'
import { cluster } from '../../state.ts'
import { Command } from './command.tsx'
import type { Instance } from './registry.ts'

export interface DrainProps {
  /** Clean path of all services. */
  readonly prefix: string
  readonly instance: Instance
}

export function Drain({ prefix, instance }: DrainProps) {
  const { name, id, status, reason } = instance
  const key = `${drainDirectory(prefix, name)}/${id}`
  /** Whether the store holds a drain; undefined: not known. The record says so only once the agent has followed. */
  const isStored = useSignal<boolean | undefined>(undefined)
  const isBusy = useSignal(false)
  const problem = useSignal('')
  /** Counts what was asked of the store, so that an old answer does not overwrite a newer one. */
  const turns = useSignal(0)

  const ask = async (work: Promise<unknown>, isThenStored: boolean, explain = messageOf): Promise<void> => {
    const turn = ++turns.value
    try {
      await work
      if (turn === turns.value) isStored.value = isThenStored
    } catch (error) {
      if (!(error instanceof ApiError && error.code === Code.notFound)) problem.value = explain(error)
      else if (turn === turns.value) isStored.value = false
    }
  }
  const change = async (work: Promise<unknown>, isThenStored: boolean): Promise<void> => {
    problem.value = ''
    isBusy.value = true
    await ask(work, isThenStored, failureOf)
    isBusy.value = false
  }
  useEffect(() => {
    if (!isBusy.value) void ask(getKey(cluster.value, key, { quorum: 'true' }), true)
  }, [key, status, reason])
  const drain = (event: SubmitEvent): void => {
    event.preventDefault()
    const value = String(new FormData(event.currentTarget as HTMLFormElement).get('reason'))
    void change(putKey(cluster.value, key, { value }), true)
  }

  return (
    <>
      <h3>Draining</h3>
      {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
      {isStored.value === true && (
        <>
          <p role="status">
            {status === 'draining'
              ? 'It stays drained until you put it back, even if its agent restarts.'
              : 'Drain requested; waiting for the agent.'}
          </p>
          <button
            type="button"
            disabled={isBusy.value}
            onClick={() => change(deleteKey(cluster.value, key, {}), false)}
          >
            Put back into service
          </button>
        </>
      )}
      {isStored.value === false && reason === LOCAL_DRAIN && <LocalDrain instance={instance} />}
      {isStored.value === false && reason !== LOCAL_DRAIN && (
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

function LocalDrain({ instance: { name, id, agent } }: { readonly instance: Instance }) {
  const names = [name, id].some((word) => word.startsWith('-')) ? ['--', name, id] : [name, id]
  return (
    <>
      <p>
        It was drained locally, so it must be put back there. Run this {agent === '' ? 'there' : `on ${agent}`}, as the
        agent's user:
      </p>
      <Command words={['muster', 'agent', 'undrain', ...names]} />
    </>
  )
}
