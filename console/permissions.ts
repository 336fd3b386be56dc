/**
 * The permissions of the logged-in user, so that pages offer only the actions that are allowed. The member still authorizes every request.
 *
 * The roles are unknown for a guest, who is prompted to log in when a request is refused, and on etcd, which does not report them.
 */
import { computed, effect, signal } from '@preact/signals'
import { groupsNamedIn } from '../src/attention/groups.ts'
import { fetchJson } from './api/http.ts'
import { type ApiRole, findUserGrant, ROOT } from './pages/users/access-check.ts'
import { cluster, isReadOnly, loginVersion, user } from './state.ts'

/** The user's roles, or undefined if they are unknown. */
const roles = signal<readonly ApiRole[] | undefined>(undefined)

effect(() => {
  loginVersion.value
  const currentCluster = cluster.value
  roles.value = user.value === undefined ? undefined : []
  if (user.value === undefined) return
  const abortController = new AbortController()
  const setRoles = (found: readonly ApiRole[] | undefined): void => {
    if (!abortController.signal.aborted) roles.value = found
  }
  fetchJson<{ readonly roles?: readonly ApiRole[] }>(currentCluster, 'muster/v1/user', {
    signal: abortController.signal,
  }).then(
    (me) => setRoles(me.roles),
    () => setRoles(undefined),
  )
  return () => abortController.abort()
})

export function hasRoleOrRoot(...names: readonly string[]): boolean {
  return roles.value?.some(({ role }) => role === ROOT || names.includes(role)) ?? true
}

/** Whether the user may change members, users and roles. */
export const mayAdminister = computed(() => !isReadOnly.value && hasRoleOrRoot())

/** @param recursive Whether everything below the key must be writable too. */
export function mayWrite(key: string, recursive = false): boolean {
  const ownRoles = roles.value
  if (isReadOnly.value || ownRoles === undefined) return !isReadOnly.value
  return [key, `${key}/`].some(
    (candidate) => findUserGrant(ownRoles, { key: candidate, write: true, recursive }) !== undefined,
  )
}

/** Whether the user may write any key below a directory. */
export function mayWriteBelow(directory: string): boolean {
  const start = directory === '/' ? directory : `${directory}/`
  const patterns = roles.value?.flatMap(({ permissions }) => permissions.kv.write ?? []) ?? []
  return mayWrite(start) || (!isReadOnly.value && patterns.some((pattern) => pattern.startsWith(start)))
}

const readPatterns = computed(() => roles.value?.flatMap(({ permissions }) => permissions.kv.read ?? []) ?? [])

/** The rollout groups that the user's roles name explicitly. */
export const readableGroups = computed(() => groupsNamedIn(readPatterns.value))

/** The paths that the user's roles grant read access to. Omits paths that are covered by another one, and muster's internal paths. */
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
