/**
 * The users of a cluster: the table, and the dialogs that make, change and delete one.
 */
import { cluster, logIn, user as ownName } from '../../state.ts'
import { useAsked } from './asked.ts'
import { type Book, changeUser, makeUser, remove, roleNames, type User } from './book.ts'
import { FormDialog, NewPassword, passwordIn } from './form-dialog.tsx'
import { ROOT } from './rights.ts'
import { Table } from './table.tsx'

export interface SectionProps {
  readonly book: Book
  /** Something was changed. */
  readonly onChange: () => void
}

export function Users({ book, onChange }: SectionProps) {
  const { now, ask, close } = useAsked<User>(onChange)
  return (
    <>
      <Table
        title="Users"
        noun="user"
        columns={['Name', 'Roles']}
        items={book.users}
        nameOf={({ user }) => user}
        empty="There are no users yet."
        onAdd={() => ask({ what: 'new' })}
        onChange={(user) => ask({ what: 'change', entry: user })}
        onDelete={(user) => ask({ what: 'delete', entry: user })}
        isFixed={({ user }) => (user === ROOT && book.isOn ? 'stays' : 'no')}
        row={(user) => (
          <>
            <th scope="row">
              <span class="name">{user.user}</span>
              {user.user === ownName.value && <span class="tag good">you</span>}
            </th>
            <td>
              <span class="tags">
                {user.roles.map(({ role }) => (
                  <span key={role} class="tag">
                    {role}
                  </span>
                ))}
                {user.roles.length === 0 && <span class="quiet">no roles, no access</span>}
              </span>
            </td>
          </>
        )}
      />
      {now?.what === 'new' && <NewUser book={book} onClose={close} />}
      {now?.what === 'change' && <ChangeUser book={book} user={now.entry} onClose={close} />}
      {now?.what === 'delete' && <DeleteUser user={now.entry} onClose={close} />}
    </>
  )
}

function NewUser({ book, onClose }: { readonly book: Book; readonly onClose: () => void }) {
  const submit = async (fields: FormData): Promise<void> => {
    const name = String(fields.get('name')).trim()
    if (/[/:]/.test(name)) throw new Error('A name cannot contain "/" or ":".')
    await makeUser(cluster.value, name, passwordIn(fields), fields.getAll('role').map(String))
  }
  return (
    <FormDialog title="New user" action="Create" submit={submit} onClose={onClose}>
      <label>
        Name <input name="name" required autofocus autocomplete="off" autocapitalize="none" spellcheck={false} />
      </label>
      <NewPassword label="Password" isRequired />
      <RoleChoice book={book} held={[]} />
    </FormDialog>
  )
}

interface ChangeProps {
  readonly book: Book
  readonly user: User
  readonly onClose: () => void
}

function ChangeUser({ book, user, onClose }: ChangeProps) {
  const held = user.roles.map(({ role }) => role)
  const submit = async (fields: FormData): Promise<void> => {
    const wanted = new Set(fields.getAll('role').map(String))
    // A box that cannot be changed is not in a form.
    if (user.user === ROOT) wanted.add(ROOT)
    const password = passwordIn(fields)
    const grant = [...wanted].filter((role) => !held.includes(role))
    const revoke = held.filter((role) => !wanted.has(role))
    await changeUser(cluster.value, user.user, { password, grant, revoke })
    if (password !== '' && user.user === ownName.value) logIn(`${user.user}:${password}`)
  }
  return (
    <FormDialog title={`Edit ${user.user}`} action="Save" submit={submit} onClose={onClose}>
      <RoleChoice book={book} held={held} isRootUser={user.user === ROOT} />
      <NewPassword label="New password (leave empty to keep it)" isRequired={false} of={user.user} />
    </FormDialog>
  )
}

function DeleteUser({ user: { user }, onClose }: Omit<ChangeProps, 'book'>) {
  return (
    <FormDialog
      title={`Delete ${user}?`}
      action="Delete"
      isDanger
      submit={() => remove(cluster.value, 'users', user)}
      onClose={onClose}
    >
      <p>
        Programs that log in as {user} are refused from then on.
        {user === ownName.value && ' You are logged in as this user.'}
      </p>
    </FormDialog>
  )
}

interface RoleChoiceProps {
  readonly book: Book
  readonly held: readonly string[]
  /** The user root has the role root whatever is said. */
  readonly isRootUser?: boolean
}

/** Boxes for so many roles at most; those that the user holds are always among them. */
const BOXES_MAX = 300

function RoleChoice({ book, held, isRootUser = false }: RoleChoiceProps) {
  const names = roleNames(book)
  const shown = [...new Set([...held, ...names])].slice(0, Math.max(BOXES_MAX, held.length)).sort()
  return (
    <fieldset class="boxes">
      <legend>Roles</legend>
      {shown.map((role) => (
        <label key={role}>
          <input
            type="checkbox"
            name="role"
            value={role}
            defaultChecked={held.includes(role)}
            disabled={isRootUser && role === ROOT}
          />
          {role}
          {role === ROOT && <span class="quiet">may do everything</span>}
        </label>
      ))}
      {shown.length < names.length && (
        <p class="quiet">
          {names.length - shown.length} more are not shown: <code>muster user grant</code> accepts any role.
        </p>
      )}
    </fieldset>
  )
}
