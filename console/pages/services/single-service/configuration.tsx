/** Shows the keys at and below one configuration path of a service. Each links to the Keys page, where it can be changed. */
import type { KeyNode } from '../../../api/keys.ts'
import { formatInteger } from '../../../format.ts'
import { Masked } from '../../../parts/masked.tsx'
import { hrefOf } from '../../../state.ts'
import { segmentsOf } from '../../keys/paths.ts'
import { useSubtree } from './use-subtree.ts'

const KEYS_SHOWN_MAX = 100
const VALUE_CHARS_MAX = 200

export function Configuration({ path }: { readonly path: string }) {
  const { node, errorMessage } = useSubtree(path)
  const keys = node === undefined ? [] : keysIn(node)
  if (keys.length === 0)
    return (
      <p class="card quiet">
        {node ? `There are no keys below ${path}, or only hidden ones.` : (errorMessage ?? 'Loading…')}
      </p>
    )
  return (
    <div class="card">
      <a href={hrefOf('keys', segmentsOf(path))}>{path}</a>
      <table class="children" aria-label={path}>
        <thead>
          <tr>
            <th scope="col">Key</th>
            <th scope="col">Value</th>
          </tr>
        </thead>
        <tbody>
          {keys.slice(0, KEYS_SHOWN_MAX).map(({ key, value = '' }) => (
            <tr key={key}>
              <th scope="row">
                <a class="clipped" href={hrefOf('keys', segmentsOf(key))}>
                  <bdi>{key.slice(path.length).replace(/^\//, '') || key}</bdi>
                </a>
              </th>
              <td>
                <Masked path={key} values={[value]}>
                  <code class="clipped">
                    {value.length > VALUE_CHARS_MAX ? `${value.slice(0, VALUE_CHARS_MAX)}…` : value}
                  </code>
                </Masked>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {keys.length > KEYS_SHOWN_MAX && (
        <p class="quiet">And {formatInteger(keys.length - KEYS_SHOWN_MAX)} more keys.</p>
      )}
    </div>
  )
}

function keysIn(node: KeyNode): readonly KeyNode[] {
  return node.dir === true ? (node.nodes ?? []).flatMap(keysIn) : [node]
}
