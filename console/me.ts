/**
 * What whoever is logged in may do, so that pages offer nothing else. The member judges every request all the same.
 *
 * Nobody's roles are known for a guest, who is asked to log in when a request is refused, and on etcd, which does not tell them.
 */
import { computed, effect, signal } from '@preact/signals'
import { groupsNamedIn } from '../src/attention/groups.ts'
import { askJson } from './api/http.ts'
import { ROOT, type Role, reasonOfUser } from './pages/users/rights.ts'
import { cluster, isReadOnly, logins, user } from './state.ts'

/** Undefined: not known. */
const roles = signal<readonly Role[] | undefined>(undefined)

effect(() => {
  logins.value
  const of = cluster.value
  roles.value = user.value === undefined ? undefined : []
  if (user.value === undefined) return
  const end = new AbortController()
  const take = (found: readonly Role[] | undefined): void => {
    if (!end.signal.aborted) roles.value = found
  }
  askJson<{ readonly roles?: readonly Role[] }>(of, 'muster/v1/user', { signal: end.signal }).then(
    (me) => take(me.roles),
    () => take(undefined),
  )
  return () => end.abort()
})

export function hasRole(...names: readonly string[]): boolean {
  return roles.value?.some(({ role }) => role === ROOT || names.includes(role)) ?? true
}

/** Members, users and roles. */
export const mayAdminister = computed(() => !isReadOnly.value && hasRole())

/** @param recursive With all that is below it. */
export function mayWrite(key: string, recursive = false): boolean {
  const own = roles.value
  if (isReadOnly.value || own === undefined) return !isReadOnly.value
  return [key, `${key}/`].some((asked) => reasonOfUser(own, { key: asked, write: true, recursive }) !== undefined)
}

/** Whether there is any key below a directory that they may write. */
export function mayWriteBelow(directory: string): boolean {
  const start = directory === '/' ? directory : `${directory}/`
  const patterns = roles.value?.flatMap(({ permissions }) => permissions.kv.write ?? []) ?? []
  return mayWrite(start) || (!isReadOnly.value && patterns.some((pattern) => pattern.startsWith(start)))
}

const readPatterns = computed(() => roles.value?.flatMap(({ permissions }) => permissions.kv.read ?? []) ?? [])

/** The rollout groups that their roles name one by one. */
export const readableGroups = computed(() => groupsNamedIn(readPatterns.value))

/** The paths that their roles name for reading, without those below another one, and without muster's own. */
export const readablePaths = computed(() => {
  const patterns = readPatterns.value
  if (patterns.some((pattern) => pattern === '/*' || pattern === '*')) return []
  const paths = [...new Set(patterns.map((pattern) => pattern.replace(/\/?\*?$/, '')))].filter((path) =>
    /^\/[^_]/.test(path),
  )
  const isCovered = (path: string): boolean =>
    paths.some(
      (other) => path.startsWith(`${other}/`) && patterns.some((one) => one === `${other}/*` || one === `${other}*`),
    )
  return paths.filter((path) => !isCovered(path)).sort()
})
