/**
 * The Users page. Administrators see users, roles and tokens, and other users see only their own login.
 *
 * The API has no watch for this data, so it is reloaded after each change and whenever the tab becomes visible.
 */

import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import { TOKEN_PATTERN } from '../../../src/api.ts'
import { HttpApiError, loginOf } from '../../api/http.ts'
import { Notice } from '../../parts/notice.tsx'
import { isStale } from '../../parts/stale.tsx'
import { cluster, isReadOnly, logIn, loginVersion, user } from '../../state.ts'
import { type AuthState, changeOwnPassword, readAuthState } from './auth-api.ts'
import { AuthSwitch } from './auth-switch.tsx'
import { FormDialog, NewPasswordFields, readPassword } from './form-dialog.tsx'
import { PermissionTester } from './path-check.tsx'
import { Roles } from './roles.tsx'
import { Tokens } from './tokens.tsx'
import { Users } from './users.tsx'

type LoadState = { readonly auth: AuthState } | { readonly problem: string } | 'not allowed' | undefined

export function UsersPage() {
  const loadState = useSignal<LoadState>(undefined)
  const reloadCount = useSignal(0)
  const reload = (): void => {
    reloadCount.value += 1
  }
  useEffect(() => {
    const abortController = new AbortController()
    readAuthState(cluster.value, abortController.signal).then(
      (auth) => {
        loadState.value = { auth }
      },
      (error: unknown) => {
        if (abortController.signal.aborted) return
        const isRefused = error instanceof HttpApiError && error.status === 401
        loadState.value = isRefused
          ? 'not allowed'
          : { problem: error instanceof Error ? error.message : String(error) }
      },
    )
    return () => abortController.abort()
  }, [reloadCount.value, loginVersion.value])
  useEffect(() => {
    const reloadIfVisible = (): void => {
      if (document.visibilityState === 'visible') reload()
    }
    document.addEventListener('visibilitychange', reloadIfVisible)
    return () => document.removeEventListener('visibilitychange', reloadIfVisible)
  }, [])
  // Reload when the member is healthy again, because users and roles may have changed while it was cut off.
  const wasStale = useRef(false)
  useEffect(() => {
    if (wasStale.current && !isStale.value) reload()
    wasStale.current = isStale.value
  }, [isStale.value])
  const current = loadState.value
  return (
    <>
      <h1>Users</h1>
      {current === 'not allowed' && <NotAllowed />}
      {typeof current === 'object' && 'problem' in current && (
        <Notice kind="bad">
          <div class="people-switch">
            {current.problem}
            <button type="button" onClick={reload}>
              Retry
            </button>
          </div>
        </Notice>
      )}
      {typeof current === 'object' && 'auth' in current && (
        <>
          <AuthSwitch auth={current.auth} onChange={reload} />
          <div class="people">
            <div class="column">
              <Users auth={current.auth} onChange={reload} />
              {current.auth.tokens !== undefined && <Tokens tokens={current.auth.tokens} onChange={reload} />}
            </div>
            <div class="column">
              <Roles auth={current.auth} onChange={reload} />
              <PermissionTester auth={current.auth} />
            </div>
          </div>
        </>
      )}
    </>
  )
}

function NotAllowed() {
  if (user.value === undefined)
    return <p>Users and roles are shown to administrators. Log in at the top of this page to see them.</p>
  return (
    <section class="card people-none">
      <p>
        You are logged in as <strong>{user.value}</strong>, and can use whatever the roles of this user allow.
      </p>
      <p class="quiet">
        Users and roles are shown to administrators only. Ask one of them if something that you need is missing here.
      </p>
      <OwnPassword name={user.value} />
    </section>
  )
}

/** The button for changing one's own password. It is hidden for a token login, for which the member would refuse the change. */
function OwnPassword({ name }: { readonly name: string }) {
  const isOpen = useSignal(false)
  const show = (isShown: boolean) => () => {
    isOpen.value = isShown
  }
  if (isReadOnly.value || TOKEN_PATTERN.test(loginOf(cluster.value)?.slice(name.length + 1) ?? '')) return null
  const submit = async (fields: FormData): Promise<void> => {
    const password = readPassword(fields)
    await changeOwnPassword(cluster.value, password)
    logIn(`${name}:${password}`)
  }
  return (
    <>
      <button type="button" onClick={show(true)}>
        Change your password…
      </button>
      {isOpen.value && (
        <FormDialog title="Change your password" submitLabel="Save" submit={submit} onClose={show(false)}>
          <NewPasswordFields label="New password" isRequired userName={name} />
        </FormDialog>
      )}
    </>
  )
}
