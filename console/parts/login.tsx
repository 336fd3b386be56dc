/**
 * The login of the API: whoever logs in here may do what the same user may do by curl, and no more.
 *
 * Owns: the dialog, who waits for it, and finding out whether a login is right. An etcd has no question for that, and answers a
 * wrong password as it answers a missing right: there a login is right when it opens anything, the users or a path.
 */

import { signal, useSignal } from '@preact/signals'
import { ApiError, type Cluster, loginOf, open, userIn } from '../api/http.ts'
import { keyPath } from '../api/keys.ts'
import { cluster, clusters, logIn, page } from '../state.ts'
import { closeDialog, Dialog, DialogButtons } from './dialog.tsx'
import { Notice } from './notice.tsx'

interface Waiting {
  readonly base: string
  /** What was refused: the login may be tried there. */
  readonly path: string
  readonly answer: Promise<boolean>
  settle(isLoggedIn: boolean): void
}

/** Requests that wait until somebody logs in; undefined: none does. */
export const waiting = signal<Waiting | undefined>(undefined)
/** The page where the user closed the dialog: it is not offered there again by itself. */
let declinedAt = ''

/** For requests that need a login: see `setLoginOffer`. */
export function offerLogin(of: Cluster, path: string): Promise<boolean> {
  if (loginOf(of) !== undefined) return Promise.resolve(true)
  if (of.base !== cluster.value.base || declinedAt === placeNow()) return Promise.resolve(false)
  if (waiting.value?.base === of.base) return waiting.value.answer
  const { promise, resolve } = promiseOf<boolean>()
  waiting.value = { base: of.base, path, answer: promise, settle: resolve }
  return promise
}

/** The dialog was closed: requests go on, with a login or without. */
export function endWaiting(): void {
  const isLoggedIn = loginOf(cluster.value) !== undefined
  if (!isLoggedIn) declinedAt = placeNow()
  waiting.value?.settle(isLoggedIn)
  waiting.value = undefined
}

function placeNow(): string {
  return `${cluster.value.base} ${page.value}`
}

/** `Promise.withResolvers`, which browsers of 2024 may lack. */
function promiseOf<T>(): { readonly promise: Promise<T>; readonly resolve: (value: T) => void } {
  let resolve: (value: T) => void = () => {}
  const promise = new Promise<T>((done) => {
    resolve = done
  })
  return { promise, resolve }
}

export function LoginDialog({ onClose }: { readonly onClose: () => void }) {
  const problem = useSignal('')
  const isBusy = useSignal(false)
  const asksForPath = useSignal(false)
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (isBusy.value) return
    const form = event.currentTarget as HTMLFormElement
    const fields = new FormData(form)
    const login = `${fields.get('user')}:${fields.get('password')}`
    const path = String(fields.get('path') ?? '')
    isBusy.value = true
    try {
      const verdict = await judge(cluster.value, login, path)
      if (verdict === 'right') {
        logIn(login)
        closeDialog(form)
        return
      }
      problem.value = SENTENCES[verdict === 'refused' && path !== '' ? 'refused there' : verdict]
      asksForPath.value ||= verdict === 'refused'
    } catch (error) {
      problem.value = error instanceof ApiError ? error.message : String(error)
    } finally {
      isBusy.value = false
    }
  }
  const title = clusters.value.length > 1 ? `Log in to ${cluster.value.name}` : 'Log in'
  return (
    <Dialog title={title} onClose={onClose}>
      <form class="login" onSubmit={submit}>
        {waiting.value !== undefined && <p class="quiet">This page needs a login.</p>}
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
        {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
        {asksForPath.value && (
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

const SENTENCES = {
  'no users': 'Authentication is disabled, so no login is needed.',
  wrong: 'The user or the password is wrong.',
  refused: 'The user or the password is wrong.',
  'refused there': 'The user or the password is wrong, or this user may not read that path.',
} as const

/** @param path Where the user says that it may read; empty: not said. */
async function judge(of: Cluster, login: string, path: string): Promise<'right' | 'no users' | 'wrong' | 'refused'> {
  const { enabled } = (await (await open(of, 'v2/auth/enable')).json()) as { readonly enabled: boolean }
  if (!enabled) return 'no users'
  try {
    await open(of, 'muster/v1/user', { login })
    return 'right'
  } catch (error) {
    if (!(error instanceof ApiError) || (error.status !== 401 && error.status !== 404)) throw error
    if (error.status === 401) return 'wrong'
  }
  const places = [`v2/auth/users/${encodeURIComponent(userIn(login))}`, ...keysToTry(path).map((key) => keyPath(key))]
  const refused = waiting.value?.path ?? ''
  if (refused.startsWith('v2/keys')) places.push(refused.replace(/\?.*/s, ''))
  for (const place of new Set(places)) if (await opens(of, place, login)) return 'right'
  return 'refused'
}

/** A pattern such as `/services/*` covers what is below `/services/`, and not `/services`. */
function keysToTry(path: string): readonly string[] {
  const key = `/${path.trim().replace(/\*$/, '').replace(/^\/+/, '')}`
  return key.endsWith('/') ? [key] : [key, `${key}/`]
}

async function opens(of: Cluster, place: string, login: string): Promise<boolean> {
  try {
    const isKey = place.startsWith('v2/keys')
    const response = await open(of, place, { method: isKey ? 'HEAD' : 'GET', login })
    await response.body?.cancel()
    return true
  } catch (error) {
    if (!(error instanceof ApiError) || error.status === 0 || error.status >= 500) throw error
    // Whoever may look is told that nothing is there.
    return error.status === 404
  }
}
