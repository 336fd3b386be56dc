/**
 * Users and roles, to those who may see them; to others, who they are.
 *
 * Owns: reading them, again after each change and whenever the tab comes back into sight: the API has no watch for them.
 */

import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import { TOKEN_PATTERN } from '../../../src/api.ts'
import { ApiError, loginOf } from '../../api/http.ts'
import { Notice } from '../../parts/notice.tsx'
import { isStale } from '../../parts/stale.tsx'
import { cluster, isReadOnly, logIn, logins, user } from '../../state.ts'
import { type Book, changeOwnPassword, readBook } from './book.ts'
import { FormDialog, NewPassword, passwordIn } from './form-dialog.tsx'
import { OnOff } from './on-off.tsx'
import { PathCheck } from './path-check.tsx'
import { Roles } from './roles.tsx'
import { Tokens } from './tokens.tsx'
import { Users } from './users.tsx'

type Seen = { readonly book: Book } | { readonly problem: string } | 'not allowed' | undefined

export function UsersPage() {
  const seen = useSignal<Seen>(undefined)
  const look = useSignal(0)
  const again = (): void => {
    look.value += 1
  }
  useEffect(() => {
    const end = new AbortController()
    readBook(cluster.value, end.signal).then(
      (book) => {
        seen.value = { book }
      },
      (error: unknown) => {
        if (end.signal.aborted) return
        const isRefused = error instanceof ApiError && error.status === 401
        seen.value = isRefused ? 'not allowed' : { problem: error instanceof Error ? error.message : String(error) }
      },
    )
    return () => end.abort()
  }, [look.value, logins.value])
  useEffect(() => {
    const lookWhenSeen = (): void => {
      if (document.visibilityState === 'visible') again()
    }
    document.addEventListener('visibilitychange', lookWhenSeen)
    return () => document.removeEventListener('visibilitychange', lookWhenSeen)
  }, [])
  // Others may have changed them while this member was cut off.
  const wasStale = useRef(false)
  useEffect(() => {
    if (wasStale.current && !isStale.value) again()
    wasStale.current = isStale.value
  }, [isStale.value])
  const now = seen.value
  return (
    <>
      <h1>Users</h1>
      {now === 'not allowed' && <NotAllowed />}
      {typeof now === 'object' && 'problem' in now && (
        <Notice kind="bad">
          <div class="people-switch">
            {now.problem}
            <button type="button" onClick={again}>
              Retry
            </button>
          </div>
        </Notice>
      )}
      {typeof now === 'object' && 'book' in now && (
        <>
          <OnOff book={now.book} onChange={again} />
          <div class="people">
            <div class="column">
              <Users book={now.book} onChange={again} />
              {now.book.tokens !== undefined && <Tokens tokens={now.book.tokens} onChange={again} />}
            </div>
            <div class="column">
              <Roles book={now.book} onChange={again} />
              <PathCheck book={now.book} />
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

/** Not for a login by token, which the member would refuse. */
function OwnPassword({ name }: { readonly name: string }) {
  const isOpen = useSignal(false)
  const show = (shows: boolean) => () => {
    isOpen.value = shows
  }
  if (isReadOnly.value || TOKEN_PATTERN.test(loginOf(cluster.value)?.slice(name.length + 1) ?? '')) return null
  const submit = async (fields: FormData): Promise<void> => {
    const password = passwordIn(fields)
    await changeOwnPassword(cluster.value, password)
    logIn(`${name}:${password}`)
  }
  return (
    <>
      <button type="button" onClick={show(true)}>
        Change your password…
      </button>
      {isOpen.value && (
        <FormDialog title="Change your password" action="Save" submit={submit} onClose={show(false)}>
          <NewPassword label="New password" isRequired of={name} />
        </FormDialog>
      )}
    </>
  )
}
