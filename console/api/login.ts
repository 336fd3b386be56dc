/**
 * Finds out whether a login is valid.
 *
 * etcd has no endpoint for that, and it responds to a wrong password the same way as to a missing permission. On etcd, a login therefore
 * counts as valid if it can read its own user or any of a few paths.
 */
import { type ClusterTarget, fetchApi, fetchJson, HttpApiError, proofItemOf, userNameOf } from './http.ts'
import { keyPath } from './keys.ts'

export async function isAuthEnabled(target: ClusterTarget): Promise<boolean> {
  return (await fetchJson<{ readonly enabled: boolean }>(target, 'v2/auth/enable', { login: '' })).enabled
}

/** @param path A path that the user claims to be allowed to read. @param refusedPath The request that needs a login. Both may be empty. */
export async function verifyLogin(
  target: ClusterTarget,
  login: string,
  path: string,
  refusedPath: string,
): Promise<'right' | 'no users' | 'wrong' | 'refused'> {
  if (!(await isAuthEnabled(target))) return 'no users'
  const status = await statusOf(target, 'muster/v1/user', login)
  if (status !== 404) return status === 401 ? 'wrong' : 'right'
  const key = `/${path
    .trim()
    .replace(/\/?\*?$/, '')
    .replace(/^\/+/, '')}`
  // A pattern such as `/services/*` matches `/services/` but not `/services`.
  const proofs = [
    `v2/auth/users/${encodeURIComponent(userNameOf(login))}`,
    keyPath(key),
    keyPath(key.replace(/\/?$/, '/')),
  ]
  if (refusedPath.startsWith('v2/keys')) proofs.push(refusedPath.replace(/\?.*/s, ''))
  for (const proof of new Set(proofs)) {
    // A 404 means that the request was authorized and the key does not exist.
    if (![200, 404].includes(await statusOf(target, proof, login))) continue
    sessionStorage.setItem(proofItemOf(target), proof)
    return 'right'
  }
  return 'refused'
}

/** Whether a login that worked is no longer valid. It is false if the server cannot tell now. */
export async function hasEnded(target: ClusterTarget, login: string): Promise<boolean> {
  return (
    (await statusOf(target, sessionStorage.getItem(proofItemOf(target)) ?? 'muster/v1/user', login).catch(() => 0)) ===
    401
  )
}

/** @throws HttpApiError if the server fails or does not answer. */
async function statusOf(target: ClusterTarget, apiPath: string, login: string): Promise<number> {
  try {
    const response = await fetchApi(target, apiPath, { method: apiPath.startsWith('v2/keys') ? 'HEAD' : 'GET', login })
    response.discardBody()
    return response.status
  } catch (error) {
    if (!(error instanceof HttpApiError) || error.status === 0 || error.status >= 500) throw error
    return error.status
  }
}
