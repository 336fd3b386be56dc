/**
 * A form that shows what a user may do with a path, and which role and pattern allow each operation.
 */

import { useSignal } from '@preact/signals'
import { useId } from 'preact/hooks'
import { GUEST, ROOT, type RoleJson } from '../../../src/auth/access.ts'
import { boundTo, VERBATIM } from '../../parts/hooks.ts'
import { user as ownName } from '../../state.ts'
import { pathOf, segmentsOf, validatePath } from '../keys/paths.ts'
import { findGrant, type MatchingGrant } from './access-check.ts'
import type { AuthState } from './auth-api.ts'

const OPERATIONS = [
  { label: 'Read', write: false, recursive: false },
  { label: 'List or watch recursively', write: false, recursive: true },
  { label: 'Write', write: true, recursive: false },
  { label: 'Delete with all below it', write: true, recursive: true },
] as const

/** The maximum number of user names offered as autocomplete suggestions. */
const SUGGESTIONS_MAX = 200

export function PermissionTester({ auth }: { readonly auth: AuthState }) {
  const name = useSignal(ownName.peek() ?? '')
  const path = useSignal('')
  const listId = useId()
  const user = auth.users.find((each) => each.user === name.value)
  const isGuest = name.value === ''
  const key = pathOf(segmentsOf(path.value.trim()))
  const roles = isGuest ? auth.roles.filter(({ role }) => role === GUEST) : (user?.roles ?? [])
  let problem = key === '/' ? undefined : validatePath(key)
  if (!isGuest && user === undefined) problem = `There is no user ${name.value}.`
  if (path.value === '') problem = 'Type a path to see which role allows what.'
  return (
    <section class="card check" aria-label="Check permissions">
      <div class="head">
        <h2>Check permissions</h2>
      </div>
      <form onSubmit={(event) => event.preventDefault()}>
        <label>
          User
          <input list={listId} {...boundTo(name)} placeholder="guest (no login)" {...VERBATIM} />
          <datalist id={listId}>
            {auth.users.slice(0, SUGGESTIONS_MAX).map((each) => (
              <option key={each.user} value={each.user} />
            ))}
          </datalist>
        </label>
        <label>
          Path
          <input {...boundTo(path)} placeholder="/services/web" {...VERBATIM} />
        </label>
      </form>
      <div aria-live="polite">
        {problem === undefined ? (
          <CheckResults roles={roles} name={name.value} path={key} />
        ) : (
          <p class="quiet">{problem}</p>
        )}
        {path.value !== '' && !auth.isEnabled && (
          <p class="quiet">Authentication is disabled, so these permissions are not enforced.</p>
        )}
      </div>
    </section>
  )
}

interface CheckResultsProps {
  readonly roles: readonly RoleJson[]
  /** Empty for a guest. */
  readonly name: string
  readonly path: string
}

function CheckResults({ roles, name, path }: CheckResultsProps) {
  const refusal = name === '' ? 'the role guest does not allow it' : `no role of ${name} allows it`
  return (
    <table>
      <tbody>
        {OPERATIONS.map(({ label, ...request }) => {
          const grant = findGrant(roles, name === '', { ...request, key: path })
          return (
            <tr key={label}>
              <th scope="row">{label}</th>
              <td>
                <span class={`tag ${grant === undefined ? 'bad' : 'good'}`}>{grant === undefined ? 'no' : 'yes'}</span>
              </td>
              <td>{grant === undefined ? <span class="quiet">{refusal}</span> : <GrantedBy grant={grant} />}</td>
            </tr>
          )
        })}
      </tbody>
    </table>
  )
}

function GrantedBy({ grant: { role, pattern, detour } }: { readonly grant: MatchingGrant }) {
  if (role === ROOT) return <>the role root may do everything</>
  return (
    <>
      {detour !== undefined && `${detour}, with `}role {role}
      {pattern !== undefined && (
        <>
          : <code>{pattern}</code>
        </>
      )}
    </>
  )
}
