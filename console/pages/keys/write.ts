/**
 * Writing a key so that nobody's change is lost: only over what the user saw.
 *
 * Owns: the condition of each write. Leaves to others: what the user is asked when it does not hold.
 */
import type { Cluster } from '../../api/http.ts'
import { deleteKey, getKey, type Node, putKey } from '../../api/keys.ts'
import { Code, codeOf } from '../../api/messages.ts'

/** False: somebody was faster, and nothing was written. */
export async function writeValue(
  cluster: Cluster,
  key: string,
  base: number | undefined,
  form: { readonly value: string; readonly ttl?: string },
): Promise<boolean> {
  const condition = base === undefined ? { prevExist: 'false' } : { prevIndex: `${base}` }
  return unlessChanged(() => putKey(cluster, key, { ...form, ...condition }))
}

/** False: somebody changed it, and it is still there. */
export async function deleteUnchanged(cluster: Cluster, { key, modifiedIndex }: Node): Promise<boolean> {
  return unlessChanged(() => deleteKey(cluster, key, { prevIndex: `${modifiedIndex}` }))
}

async function unlessChanged(write: () => Promise<unknown>): Promise<boolean> {
  try {
    await write()
    return true
  } catch (error) {
    const code = codeOf(error)
    if (code === Code.compareFailed || code === Code.exists || code === Code.notFound) return false
    throw error
  }
}

/** What is there now; undefined: nothing. */
export async function findKey(cluster: Cluster, key: string): Promise<Node | undefined> {
  try {
    return (await getKey(cluster, key)).node
  } catch (error) {
    if (codeOf(error) === Code.notFound) return undefined
    throw error
  }
}
