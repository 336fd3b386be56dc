/** The login dialog. It uses the API's own authentication, so a user has the same permissions in the console as with curl. */

import { effect, signal, useSignal } from '@preact/signals'
import { type ClusterTarget, HttpApiError, loginOf, userNameOf } from '../api/http.ts'
import { hasEnded, verifyLogin } from '../api/login.ts'
import { cluster, clusters, logIn, page, user } from '../state.ts'
import { closeDialog, Dialog, DialogButtons } from './dialog.tsx'
import { Notice } from './notice.tsx'

interface PendingLogin {
  /** The path of the refused request, which can be used to test the login. */
  readonly path: string
  /** The login that is no longer valid, if there was one. */
  readonly ended: string | undefined
  readonly result: PromiseWithResolvers<boolean>
}

/** The login that refused requests are waiting for, or undefined if none are waiting. */
export const pendingLogin = signal<PendingLogin | undefined>(undefined)
/** The page on which the user dismissed the dialog. It does not open automatically there again. */
let dismissedPage = ''

// The requests that wait belong to the cluster that was selected.
effect(() => {
  cluster.value
  pendingLogin.peek()?.result.resolve(false)
  pendingLogin.value = undefined
})

/** Opens the login dialog for a request that needs a login. See `setLoginPrompt`. */
export async function promptForLogin(
  target: ClusterTarget,
  path: string,
  refused: string | undefined,
): Promise<boolean> {
  if (refused !== undefined && pendingLogin.value === undefined && !(await hasEnded(target, refused))) return false
  const current = loginOf(target)
  if (current !== refused) return current !== undefined
  if (target.base !== cluster.value.base || (refused === undefined && dismissedPage === currentPageId())) return false
  pendingLogin.value ??= { path, ended: refused, result: Promise.withResolvers() }
  return pendingLogin.value.result.promise
}

/** Resumes the waiting requests, with or without a login. */
function finishLoginPrompt(isLoggedIn: boolean): void {
  const pending = pendingLogin.value
  pendingLogin.value = undefined
  if (!isLoggedIn) dismissedPage = currentPageId()
  if (!isLoggedIn && pending?.ended !== undefined) logIn(undefined)
  pending?.result.resolve(isLoggedIn)
}

function currentPageId(): string {
  return `${cluster.value.base} ${page.value}`
}

/** @param onClose Called with whether the page can keep what it shows: its requests were waiting, or the user is still the same. */
export function LoginDialog({ onClose }: { readonly onClose: (keepsPage: boolean) => void }) {
  const isLoggedIn = useSignal(false)
  const ended = pendingLogin.value?.ended
  const close = (): void => {
    const isWaiting = pendingLogin.value !== undefined
    finishLoginPrompt(isLoggedIn.value)
    onClose(ended === undefined ? isWaiting || !isLoggedIn.value : user.value === userNameOf(ended))
  }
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
      const outcome = await verifyLogin(cluster.value, login, path, pendingLogin.value?.path ?? '')
      if (outcome === 'right') {
        logIn(login)
        isLoggedIn.value = true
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
    <Dialog title={title} onClose={close}>
      <form class="login" onSubmit={submit}>
        {ended === undefined && pendingLogin.value !== undefined && <p class="quiet">This page needs a login.</p>}
        {ended !== undefined && (
          <Notice kind="warn">
            Your login has ended: its token or password is no longer valid. Log in again to continue where you were.
          </Notice>
        )}
        <label>
          User{' '}
          <input
            name="user"
            defaultValue={userNameOf(ended ?? '')}
            autocomplete="username"
            autocapitalize="none"
            spellcheck={false}
            required
            autofocus
          />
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
