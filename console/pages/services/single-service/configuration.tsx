/** Shows the keys at and below one configuration path of a service. Each links to the Keys page, where it can be changed. */

import { useSignal } from '@preact/signals'
import { joinKey } from '../../../../src/document/node.ts'
import { type KeyNode, putKey } from '../../../api/keys.ts'
import { describeWriteFailure } from '../../../api/messages.ts'
import { formatInteger } from '../../../format.ts'
import { KeyTable } from '../../../parts/key-table.tsx'
import { Masked } from '../../../parts/masked.tsx'
import { Notice } from '../../../parts/notice.tsx'
import { useSubtree } from '../../../parts/use-poll.ts'
import { mayWriteBelow } from '../../../permissions.ts'
import { cluster, hrefOf } from '../../../state.ts'
import { segmentsOf, validatePath } from '../../keys/paths.ts'

const KEYS_SHOWN_MAX = 100
const VALUE_CHARS_MAX = 200

export function Configuration({ path }: { readonly path: string }) {
  const { value: node, problem: errorMessage } = useSubtree(path)
  const keys = node === undefined ? [] : keysIn(node)
  if (keys.length === 0)
    return (
      <div class="card service-part">
        <p class="quiet">
          {node ? `There are no keys below ${path}, or only hidden ones.` : (errorMessage ?? 'Loading…')}
        </p>
        {node && mayWriteBelow(path) && <FirstSetting path={path} />}
      </div>
    )
  const rowOf = ({ key, value = '' }: KeyNode) => ({
    key,
    name: key.slice(path.length).replace(/^\//, '') || key,
    value: (
      <Masked path={key} values={[value]}>
        <code class="clipped">{value.length > VALUE_CHARS_MAX ? `${value.slice(0, VALUE_CHARS_MAX)}…` : value}</code>
      </Masked>
    ),
  })
  return (
    <div class="card">
      <a href={hrefOf('keys', segmentsOf(path))}>{path}</a>
      {errorMessage !== undefined && <p class="quiet">These values may be out of date. {errorMessage}</p>}
      <KeyTable label={path} rows={keys.slice(0, KEYS_SHOWN_MAX).map(rowOf)} />
      {keys.length > KEYS_SHOWN_MAX && (
        <p class="quiet">And {formatInteger(keys.length - KEYS_SHOWN_MAX)} more keys.</p>
      )}
    </div>
  )
}

function FirstSetting({ path }: { readonly path: string }) {
  const outcome = useSignal<{ readonly kind: 'good' | 'bad'; readonly text: string } | undefined>(undefined)
  const add = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const fields = new FormData(event.currentTarget as HTMLFormElement)
    const names = segmentsOf(String(fields.get('name')).trim())
    const key = names.reduce(joinKey, path)
    const write = () => putKey(cluster.value, key, { value: String(fields.get('value')), prevExist: 'false' })
    const problem =
      validatePath(names.length === 0 ? '' : key) ?? (await write().then(() => undefined, describeWriteFailure))
    outcome.value = problem === undefined ? { kind: 'good', text: `Added ${key}.` } : { kind: 'bad', text: problem }
  }
  return (
    <form class="bar" aria-label={`First setting in ${path}`} onSubmit={add}>
      <label class="grows">
        Name
        <input name="name" required autocomplete="off" />
      </label>
      <label class="grows">
        Value
        <input name="value" autocomplete="off" />
      </label>
      <button type="submit">Add setting</button>
      {outcome.value && <Notice kind={outcome.value.kind}>{outcome.value.text}</Notice>}
    </form>
  )
}

function keysIn(node: KeyNode): readonly KeyNode[] {
  return node.dir === true ? (node.nodes ?? []).flatMap(keysIn) : [node]
}
