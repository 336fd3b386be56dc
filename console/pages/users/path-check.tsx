/**
 * What somebody may do with a path, and why: the role and the pattern that allow it, or what is missing.
 */
import { useSignal } from '@preact/signals'
import { useId } from 'preact/hooks'
import { user as ownName } from '../../state.ts'
import type { Book } from './book.ts'
import { GUEST, type Question, type Reason, ROOT, type Role, reasonOfGuest, reasonOfUser } from './rights.ts'

const QUESTIONS = [
  { says: 'Read', write: false, recursive: false },
  { says: 'List or watch recursively', write: false, recursive: true },
  { says: 'Write or delete', write: true, recursive: false },
  { says: 'Delete recursively', write: true, recursive: true },
] as const

/** Names that the browser offers while one types. */
const OFFERED_MAX = 200

export function PathCheck({ book }: { readonly book: Book }) {
  const name = useSignal(ownName.peek() ?? '')
  const path = useSignal('')
  const listId = useId()
  const user = book.users.find((each) => each.user === name.value)
  const isGuest = name.value === ''
  const key = `/${path.value.trim().replace(/^\/+/, '')}`
  const roles = isGuest ? book.roles.filter(({ role }) => role === GUEST) : (user?.roles ?? [])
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
            {book.users.slice(0, OFFERED_MAX).map((each) => (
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
          <Answers roles={roles} isGuest={isGuest} name={name.value} at={key} />
        )}
        {path.value !== '' && !book.isOn && (
          <p class="quiet">Authentication is disabled, so these permissions are not enforced.</p>
        )}
      </div>
    </section>
  )
}

interface AnswersProps {
  readonly roles: readonly Role[]
  readonly isGuest: boolean
  readonly name: string
  readonly at: string
}

function Answers({ roles, isGuest, name, at }: AnswersProps) {
  const reasonOf = (question: Question): Reason | undefined =>
    isGuest ? reasonOfGuest(roles[0], question) : reasonOfUser(roles, question)
  const answers = QUESTIONS.map(({ says, ...question }) => ({
    says,
    reason: reasonOf({ ...question, key: at }),
    below: at.endsWith('/') ? undefined : reasonOf({ ...question, key: `${at}/` }),
  }))
  return (
    <>
      <table>
        <tbody>
          {answers.map(({ says, reason, below }) => (
            <tr key={says}>
              <th scope="row">{says}</th>
              <td>
                <span class={`tag ${reason === undefined ? 'bad' : 'good'}`}>
                  {reason === undefined ? 'no' : 'yes'}
                </span>
              </td>
              <td>
                {reason !== undefined && <Allowed reason={reason} />}
                {reason === undefined && below !== undefined && (
                  <>
                    only keys below it: <code>{below.pattern}</code>
                  </>
                )}
                {reason === undefined && below === undefined && (
                  <span class="quiet">
                    {isGuest ? 'the role guest does not allow it' : `no role of ${name} allows it`}
                  </span>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {answers.some(({ reason, below }) => reason === undefined && below !== undefined) && (
        <p class="quiet">
          To list the keys below it, request <code>{at}/</code> with the trailing slash.
        </p>
      )}
    </>
  )
}

function Allowed({ reason: { role, pattern } }: { readonly reason: Reason }) {
  if (role === ROOT) return <>the role root may do everything</>
  return (
    <>
      role {role}: <code>{pattern}</code>
    </>
  )
}
