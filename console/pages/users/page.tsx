/**
 * The Users page. Administrators see users, roles and tokens, and other users see only their own login.
 *
 * The API has no watch for this data, so it is polled, and read at once after each change.
 */

import { useSignal } from '@preact/signals'
import { useState } from 'preact/hooks'
import { TOKEN_PATTERN } from '../../../src/api.ts'
import { loginOf } from '../../api/http.ts'
import { FormDialog } from '../../parts/form-dialog.tsx'
import { setting } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { EXPENSIVE, usePoll } from '../../parts/use-poll.ts'
import { cluster, isReadOnly, logIn, user } from '../../state.ts'
import { changeOwnPassword, readAuthState } from './auth-api.ts'
import { AuthSwitch } from './auth-switch.tsx'
import { NewPasswordFields, readPassword } from './fields.tsx'
import { PermissionTester } from './path-check.tsx'
import { Roles } from './roles.tsx'
import { Tokens } from './tokens.tsx'
import { Users } from './users.tsx'

export function UsersPage() {
  const [changeCount, setChangeCount] = useState(0)
  const {
    value: auth,
    problem,
    isDenied,
  } = usePoll(readAuthState, { ...EXPENSIVE, waitsForDialogs: true, inputs: [changeCount] })
  const onChange = (): void => setChangeCount((count) => count + 1)
  return (
    <>
      <h1>Users</h1>
      {isDenied ? <NotAllowed /> : problem !== undefined && <Notice kind="bad">{problem}</Notice>}
      {auth !== undefined && (
        <>
          <AuthSwitch auth={auth} onChange={onChange} />
          <div class="people">
            <div class="column">
              <Users auth={auth} onChange={onChange} />
              {auth.tokens !== undefined && <Tokens auth={auth} onChange={onChange} />}
            </div>
            <div class="column">
              <Roles auth={auth} onChange={onChange} />
              <PermissionTester auth={auth} />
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
  if (isReadOnly.value || TOKEN_PATTERN.test(loginOf(cluster.value)?.slice(name.length + 1) ?? '')) return null
  const submit = async (fields: FormData): Promise<void> => {
    const password = readPassword(fields)
    await changeOwnPassword(cluster.value, password)
    logIn(`${name}:${password}`)
  }
  return (
    <>
      <button type="button" onClick={setting(isOpen, true)}>
        Change your password…
      </button>
      {isOpen.value && (
        <FormDialog title="Change your password" submitLabel="Save" submit={submit} onClose={setting(isOpen, false)}>
          <NewPasswordFields label="New password" isRequired userName={name} />
        </FormDialog>
      )}
    </>
  )
}
