/**
 * The permissions of the logged-in user, so that pages offer only the actions that are allowed. The member still authorizes every request.
 *
 * The roles are unknown for a guest, who is prompted to log in when a request is refused, and on etcd, which does not report them.
 */

import { computed, effect, signal, untracked } from '@preact/signals'
import { groupsNamedIn } from '../src/attention/groups.ts'
import { ROOT, type RoleJson } from '../src/auth/access.ts'
import { isUnsupported } from './api/changes.ts'
import { fetchJson } from './api/http.ts'
import { isAuthEnabled } from './api/login.ts'
import { pollWhileVisible } from './api/polling.ts'
import { ruleOf } from './pages/users/access-check.ts'
import { isDialogOpen } from './parts/dialog.tsx'
import { cluster, isReadOnly, loginVersion, user } from './state.ts'

/** The API has no watch for users and roles. */
const POLL_MS = 3000

/** Whether authentication is enabled. */
export const hasAuth = signal(false)
/** The user's roles, or undefined if they are unknown. */
const roles = signal<readonly RoleJson[] | undefined>(undefined)

// This poll also finds a login that has ended, and so opens the login dialog in a tab that makes no other request.
effect(() => {
  const target = cluster.value
  let hasRoles = user.value !== undefined
  roles.value = hasRoles ? [] : undefined
  const abortController = new AbortController()
  const { signal: stopped } = abortController
  let shown: string | undefined
  const read = async (): Promise<{ readonly enabled: boolean; readonly roles?: readonly RoleJson[] }> => {
    try {
      if (hasRoles) return await fetchJson(target, 'muster/v1/user', { signal: stopped })
    } catch (error) {
      if (!isUnsupported(error)) throw error
      hasRoles = false
    }
    return { enabled: await isAuthEnabled(target) }
  }
  const poll = async (): Promise<void> => {
    const found = await read().catch(() => undefined)
    if (stopped.aborted) return
    if (found === undefined && shown === undefined) roles.value = undefined
    if (found === undefined) return
    hasAuth.value = found.enabled
    const text = JSON.stringify([found.enabled, found.roles])
    // Pages start again with the new permissions, which would close a dialog that the user is working in.
    if (text === shown || (shown !== undefined && isDialogOpen())) return
    roles.value = found.roles
    if (shown !== undefined) loginVersion.value += 1
    shown = text
  }
  void untracked(() => pollWhileVisible(stopped, poll, () => POLL_MS))
  return () => abortController.abort()
})

export function hasRoleOrRoot(...names: readonly string[]): boolean {
  return roles.value?.some(({ role }) => role === ROOT || names.includes(role)) ?? true
}

/** Whether the user may change members, users and roles. */
export const mayAdminister = computed(() => !isReadOnly.value && hasRoleOrRoot())

const mayAccess = computed(() => roles.value && ruleOf(roles.value, false))

/** @param recursive Whether everything below the key must be writable too. */
export function mayWrite(key: string, recursive = false): boolean {
  return (
    !isReadOnly.value &&
    [key, `${key}/`].some((each) => mayAccess.value?.({ key: each, write: true, recursive }) ?? true)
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
  // The pattern for a service's profiles, `/config/shop,*`, names no directory to link to.
  const patterns = readPatterns.value.filter((pattern) => !pattern.endsWith(',*'))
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
