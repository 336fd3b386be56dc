/**
 * The login dialog. It uses the API's own authentication, so a user has the same permissions in the console as with curl.
 *
 * etcd has no endpoint that verifies a login, and it responds to a wrong password the same way as to a missing permission. On etcd, a login
 * therefore counts as valid if it can read its own user or any of a few paths.
 */

import { signal, useSignal } from '@preact/signals'
import { type ClusterTarget, fetchApi, HttpApiError, loginOf, userNameOf } from '../api/http.ts'
import { keyPath } from '../api/keys.ts'
import { cluster, clusters, logIn, page } from '../state.ts'
import { closeDialog, Dialog, DialogButtons } from './dialog.tsx'
import { Notice } from './notice.tsx'

interface PendingLogin {
  readonly base: string
  /** The path of the refused request, which can be used to test the login. */
  readonly path: string
  readonly result: Promise<boolean>
  settle(isLoggedIn: boolean): void
}

/** The login that refused requests are waiting for, or undefined if none are waiting. */
export const pendingLogin = signal<PendingLogin | undefined>(undefined)
/** The page on which the user dismissed the dialog. It does not open automatically there again. */
let dismissedPage = ''

/** Opens the login dialog for a request that needs a login. See `setLoginPrompt`. */
export function promptForLogin(target: ClusterTarget, path: string): Promise<boolean> {
  if (loginOf(target) !== undefined) return Promise.resolve(true)
  if (target.base !== cluster.value.base || dismissedPage === currentPageId()) return Promise.resolve(false)
  if (pendingLogin.value?.base === target.base) return pendingLogin.value.result
  const { promise, resolve } = withResolvers<boolean>()
  pendingLogin.value = { base: target.base, path, result: promise, settle: resolve }
  return promise
}

/** Resumes the waiting requests, with or without a login, after the dialog has closed. */
export function finishLoginPrompt(): void {
  const isLoggedIn = loginOf(cluster.value) !== undefined
  if (!isLoggedIn) dismissedPage = currentPageId()
  pendingLogin.value?.settle(isLoggedIn)
  pendingLogin.value = undefined
}

function currentPageId(): string {
  return `${cluster.value.base} ${page.value}`
}

/** `Promise.withResolvers`, which browsers of 2024 may lack. */
function withResolvers<T>(): { readonly promise: Promise<T>; readonly resolve: (value: T) => void } {
  let resolve: (value: T) => void = () => {}
  const promise = new Promise<T>((done) => {
    resolve = done
  })
  return { promise, resolve }
}

export function LoginDialog({ onClose }: { readonly onClose: () => void }) {
  const errorMessage = useSignal('')
  const isBusy = useSignal(false)
  const showsPathField = useSignal(false)
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (isBusy.value) return
    const form = event.currentTarget as HTMLFormElement
    const fields = new FormData(form)
    const login = `${fields.get('user')}:${fields.get('password')}`
    const path = String(fields.get('path') ?? '')
    isBusy.value = true
    try {
      const outcome = await verifyLogin(cluster.value, login, path)
      if (outcome === 'right') {
        logIn(login)
        closeDialog(form)
        return
      }
      errorMessage.value = LOGIN_ERRORS[outcome === 'refused' && path !== '' ? 'refused there' : outcome]
      showsPathField.value ||= outcome === 'refused'
    } catch (error) {
      errorMessage.value = error instanceof HttpApiError ? error.message : String(error)
    } finally {
      isBusy.value = false
    }
  }
  const title = clusters.value.length > 1 ? `Log in to ${cluster.value.name}` : 'Log in'
  return (
    <Dialog title={title} onClose={onClose}>
      <form class="login" onSubmit={submit}>
        {pendingLogin.value !== undefined && <p class="quiet">This page needs a login.</p>}
        <label>
          User <input name="user" autocomplete="username" autocapitalize="none" spellcheck={false} required autofocus />
        </label>
        <label>
          Password{' '}
          <input
            name="password"
            type="password"
            autocomplete="current-password"
            placeholder="or a token of this user"
          />
        </label>
        {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
        {showsPathField.value && (
          <label>
            A path that this user may read
            <input name="path" placeholder="/services" autocapitalize="none" spellcheck={false} />
            <span class="quiet">For a user with limited access: the password is checked against this path.</span>
          </label>
        )}
        <DialogButtons disabled={isBusy.value}>Log in</DialogButtons>
      </form>
    </Dialog>
  )
}

const LOGIN_ERRORS = {
  'no users': 'Authentication is disabled, so no login is needed.',
  wrong: 'The user or the password is wrong.',
  refused: 'The user or the password is wrong.',
  'refused there': 'The user or the password is wrong, or this user may not read that path.',
} as const

/** @param path A path that the user claims to be allowed to read, or an empty string. */
async function verifyLogin(
  target: ClusterTarget,
  login: string,
  path: string,
): Promise<'right' | 'no users' | 'wrong' | 'refused'> {
  const { enabled } = (await (await fetchApi(target, 'v2/auth/enable')).json()) as { readonly enabled: boolean }
  if (!enabled) return 'no users'
  try {
    await fetchApi(target, 'muster/v1/user', { login })
    return 'right'
  } catch (error) {
    if (!(error instanceof HttpApiError) || (error.status !== 401 && error.status !== 404)) throw error
    if (error.status === 401) return 'wrong'
  }
  const apiPaths = [
    `v2/auth/users/${encodeURIComponent(userNameOf(login))}`,
    ...keysToTry(path).map((key) => keyPath(key)),
  ]
  const refusedPath = pendingLogin.value?.path ?? ''
  if (refusedPath.startsWith('v2/keys')) apiPaths.push(refusedPath.replace(/\?.*/s, ''))
  for (const apiPath of new Set(apiPaths)) if (await canAccess(target, apiPath, login)) return 'right'
  return 'refused'
}

/** Also tries the path with a trailing slash, because a pattern such as `/services/*` matches `/services/` but not `/services`. */
function keysToTry(path: string): readonly string[] {
  const key = `/${path.trim().replace(/\*$/, '').replace(/^\/+/, '')}`
  return key.endsWith('/') ? [key] : [key, `${key}/`]
}

async function canAccess(target: ClusterTarget, apiPath: string, login: string): Promise<boolean> {
  try {
    const isKey = apiPath.startsWith('v2/keys')
    const response = await fetchApi(target, apiPath, { method: isKey ? 'HEAD' : 'GET', login })
    await response.body?.cancel()
    return true
  } catch (error) {
    if (!(error instanceof HttpApiError) || error.status === 0 || error.status >= 500) throw error
    // A 404 means that the request was authorized and the key does not exist.
    return error.status === 404
  }
}
