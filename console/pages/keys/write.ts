/**
 * Conditional writes. They succeed only if the key is still at the version that the user saw, so that no concurrent change is
 * lost.
 */
import { type ClusterTarget, HttpApiError } from '../../api/http.ts'
import { getKey, type KeyNode, putKey } from '../../api/keys.ts'
import { codeOf, V2ErrorCode } from '../../api/messages.ts'

/** A read before a write must end even if the member hangs, or the write's button would stay disabled. */
const READ_MS_MAX = 30_000

/** Returns false, with nothing written, if another client changed the key first. */
export async function writeValue(
  cluster: ClusterTarget,
  key: string,
  baseIndex: number | undefined,
  form: { readonly value: string; readonly ttl?: string },
): Promise<boolean> {
  const condition = baseIndex === undefined ? { prevExist: 'false' } : { prevIndex: `${baseIndex}` }
  try {
    await putKey(cluster, key, { ...form, ...condition })
    return true
  } catch (error) {
    const code = codeOf(error)
    if (code === V2ErrorCode.compareFailed || code === V2ErrorCode.exists || code === V2ErrorCode.notFound) return false
    throw error
  }
}

/** Returns the current node, or undefined if the key does not exist. */
export async function findKey(cluster: ClusterTarget, key: string): Promise<KeyNode | undefined> {
  const deadline = AbortSignal.timeout(READ_MS_MAX)
  try {
    return (await getKey(cluster, key, {}, deadline)).node
  } catch (error) {
    if (deadline.aborted) throw new HttpApiError(0, 'The server does not answer.')
    if (codeOf(error) === V2ErrorCode.notFound) return undefined
    throw error
  }
}
