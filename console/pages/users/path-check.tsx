/**
 * A form that shows what a user may do with a path, and which role and pattern allow each operation.
 */
import { useSignal } from '@preact/signals'
import { useId } from 'preact/hooks'
import { user as ownName } from '../../state.ts'
import {
  type AccessQuery,
  type ApiRole,
  findGuestGrant,
  findUserGrant,
  GUEST,
  type MatchingGrant,
  ROOT,
} from './access-check.ts'
import type { AuthState } from './auth-api.ts'

const OPERATIONS = [
  { label: 'Read', write: false, recursive: false },
  { label: 'List or watch recursively', write: false, recursive: true },
  { label: 'Write or delete', write: true, recursive: false },
  { label: 'Delete recursively', write: true, recursive: true },
] as const

/** The maximum number of user names offered as autocomplete suggestions. */
const SUGGESTIONS_MAX = 200

export function PermissionTester({ auth }: { readonly auth: AuthState }) {
  const name = useSignal(ownName.peek() ?? '')
  const path = useSignal('')
  const listId = useId()
  const user = auth.users.find((each) => each.user === name.value)
  const isGuest = name.value === ''
  const key = `/${path.value.trim().replace(/^\/+/, '')}`
  const roles = isGuest ? auth.roles.filter(({ role }) => role === GUEST) : (user?.roles ?? [])
  return (
    <section class="card check" aria-label="Check permissions">
      <div class="head">
        <h2>Check permissions</h2>
      </div>
      <form onSubmit={(event) => event.preventDefault()}>
        <label>
          User
          <input
            list={listId}
            value={name.value}
            placeholder="guest (no login)"
            autocomplete="off"
            autocapitalize="none"
            spellcheck={false}
            onInput={({ currentTarget }) => {
              name.value = currentTarget.value
            }}
          />
          <datalist id={listId}>
            {auth.users.slice(0, SUGGESTIONS_MAX).map((each) => (
              <option key={each.user} value={each.user} />
            ))}
          </datalist>
        </label>
        <label>
          Path
          <input
            value={path.value}
            placeholder="/services/web"
            autocomplete="off"
            autocapitalize="none"
            spellcheck={false}
            onInput={({ currentTarget }) => {
              path.value = currentTarget.value
            }}
          />
        </label>
      </form>
      <div aria-live="polite">
        {path.value === '' && <p class="quiet">Type a path to see which role allows what.</p>}
        {path.value !== '' && !isGuest && user === undefined && <p>There is no user {name.value}.</p>}
        {path.value !== '' && (isGuest || user !== undefined) && (
          <CheckResults roles={roles} isGuest={isGuest} name={name.value} path={key} />
        )}
        {path.value !== '' && !auth.isEnabled && (
          <p class="quiet">Authentication is disabled, so these permissions are not enforced.</p>
        )}
      </div>
    </section>
  )
}

interface CheckResultsProps {
  readonly roles: readonly ApiRole[]
  readonly isGuest: boolean
  readonly name: string
  readonly path: string
}

function CheckResults({ roles, isGuest, name, path }: CheckResultsProps) {
  const findGrant = (request: AccessQuery): MatchingGrant | undefined =>
    isGuest ? findGuestGrant(roles[0], request) : findUserGrant(roles, request)
  const results = OPERATIONS.map(({ label, ...request }) => ({
    label,
    grant: findGrant({ ...request, key: path }),
    grantBelow: path.endsWith('/') ? undefined : findGrant({ ...request, key: `${path}/` }),
  }))
  return (
    <>
      <table>
        <tbody>
          {results.map(({ label, grant, grantBelow }) => (
            <tr key={label}>
              <th scope="row">{label}</th>
              <td>
                <span class={`tag ${grant === undefined ? 'bad' : 'good'}`}>{grant === undefined ? 'no' : 'yes'}</span>
              </td>
              <td>
                {grant !== undefined && <GrantedBy grant={grant} />}
                {grant === undefined && grantBelow !== undefined && (
                  <>
                    only keys below it: <code>{grantBelow.pattern}</code>
                  </>
                )}
                {grant === undefined && grantBelow === undefined && (
                  <span class="quiet">
                    {isGuest ? 'the role guest does not allow it' : `no role of ${name} allows it`}
                  </span>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {results.some(({ grant, grantBelow }) => grant === undefined && grantBelow !== undefined) && (
        <p class="quiet">
          To list the keys below it, request <code>{path}/</code> with the trailing slash.
        </p>
      )}
    </>
  )
}

function GrantedBy({ grant: { role, pattern } }: { readonly grant: MatchingGrant }) {
  if (role === ROOT) return <>the role root may do everything</>
  return (
    <>
      role {role}: <code>{pattern}</code>
    </>
  )
}
