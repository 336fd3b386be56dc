/** The requests for one node that a save, a move, an import and a delete share. Writes have a condition, so that no concurrent change is lost. */

import type { TxnChange, TxnSet } from '../../../src/client/keys/changes.ts'
import type { ClusterTarget } from '../../api/http.ts'
import { HttpApiError } from '../../api/http.ts'
import { deleteKey, getKey, type KeyNode, putKey } from '../../api/keys.ts'
import { codeOf, V2ErrorCode } from '../../api/messages.ts'

/** How often a delete is tried while the key's owner renews it. */
const DELETE_ATTEMPTS_MAX = 5
/** A read before a write must end even if the member hangs, or the write's button would stay disabled. */
const READ_MS_MAX = 30_000
const { exists, notFound, notADirectory, notAFile, notEmpty, compareFailed } = V2ErrorCode

export type NodeContent = Pick<KeyNode, 'key' | 'dir' | 'value'> & { readonly ttl?: number | undefined }

/** Makes a handler for `catch` that turns errors with these codes into a result. */
export function onCodes<const T>(codes: readonly number[], result: T): (error: unknown) => T {
  return (error) => {
    if (codes.includes(codeOf(error))) return result
    throw error
  }
}

/** A directory gets a trailing slash, because most users have permissions only for the paths below it. */
function requestPathOf({ key, dir }: NodeContent): string {
  return dir === true ? `${key}/` : key
}

/** Reads what is at the path of a node. `blocked` means that a key is in the place of a directory above it. */
export function lookUp(cluster: ClusterTarget, node: NodeContent, signal?: AbortSignal) {
  return getKey(cluster, requestPathOf(node), {}, signal)
    .then((found) => found.node, onCodes([notFound], 'missing'))
    .catch(onCodes([notADirectory], 'blocked'))
}

/** The current node, or undefined if there is none. */
export async function findKey(cluster: ClusterTarget, key: string): Promise<KeyNode | undefined> {
  const deadline = AbortSignal.timeout(READ_MS_MAX)
  const found = await lookUp(cluster, { key }, deadline).catch((error: unknown) => {
    throw deadline.aborted ? new HttpApiError(0, 'The server does not answer.') : error
  })
  return typeof found === 'string' ? undefined : found
}

/** Returns false, with nothing written, if another client has changed the key since `base` was read. */
export function writeValue(
  cluster: ClusterTarget,
  key: string,
  base: KeyNode | undefined,
  form: Record<string, string>,
) {
  const condition = base === undefined ? { prevExist: 'false' } : { prevIndex: `${base.modifiedIndex}` }
  return putKey(cluster, key, { ...form, ...condition }).then(
    () => true,
    onCodes([compareFailed, exists, notFound], false),
  )
}

export function setChange({ key, dir, value = '', ttl }: NodeContent): TxnSet {
  return {
    action: 'set',
    key,
    ...(dir === true ? { dir } : { value }),
    ttl: ttl === undefined ? ttl : Math.max(1, ttl),
  }
}

/** Makes a change of a transaction with the v2 API, whose fields have the same names. */
export async function putChange(cluster: ClusterTarget, { action, key, ...fields }: TxnChange): Promise<KeyNode> {
  const form = Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [[name, `${value}`]]))
  return (await putKey(cluster, requestPathOf({ key, dir: fields.dir === true }), Object.fromEntries(form))).node
}

/** Deletes a key that is still at the index of `node`, or a directory that is empty. */
export async function deleteExactly(cluster: ClusterTarget, node: KeyNode): Promise<'deleted' | 'kept' | 'missing'> {
  // The delete of a directory takes no condition, and would also remove a key that has taken its place.
  const current = node.dir === true ? await lookUp(cluster, node) : node
  if (typeof current === 'string') return 'missing'
  if (current.dir !== node.dir) return 'kept'
  const query = node.dir === true ? { dir: 'true' } : { prevIndex: `${node.modifiedIndex}` }
  return deleteKey(cluster, requestPathOf(node), query)
    .then(() => 'deleted' as const, onCodes([compareFailed, notEmpty, notAFile], 'kept'))
    .catch(onCodes([notFound, notADirectory], 'missing'))
}

/** Deletes a node unless it holds something that the user was not shown. A renewal changes nothing of that. @returns What was kept. */
export async function deleteShown(cluster: ClusterTarget, shown: KeyNode): Promise<KeyNode | undefined> {
  let node = shown
  for (let attempt = 0; attempt < DELETE_ATTEMPTS_MAX; attempt += 1) {
    if ((await deleteExactly(cluster, node)) !== 'kept') return undefined
    const current = await lookUp(cluster, node)
    if (typeof current === 'string') return undefined
    node = current
    if (node.dir === true || node.value !== shown.value) break
  }
  return node
}
