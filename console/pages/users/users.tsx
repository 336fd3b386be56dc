/**
 * The table of users, and the dialogs that create, edit and delete a user.
 */

import { ROOT } from '../../../src/auth/access.ts'
import { cluster, logIn, user as ownName } from '../../state.ts'
import { type AuthState, changeUser, createUser, deleteUserOrRole, roleNames, type UserWithRoles } from './auth-api.ts'
import { FormDialog, NewPasswordFields, readName, readPassword } from './form-dialog.tsx'
import { Table } from './table.tsx'
import { useTableDialog } from './use-table-dialog.ts'

export interface SectionProps {
  readonly auth: AuthState
  /** Called after a change, so that the page reloads its data. */
  readonly onChange: () => void
}

export function Users({ auth, onChange }: SectionProps) {
  const { dialog, open, close } = useTableDialog<UserWithRoles>(onChange)
  return (
    <>
      <Table
        title="Users"
        itemName="user"
        columns={['Name', 'Roles']}
        items={auth.users}
        nameOf={({ user }) => user}
        emptyText="There are no users yet."
        onAdd={() => open({ kind: 'new' })}
        onEdit={(user) => open({ kind: 'change', item: user })}
        onDelete={(user) => open({ kind: 'delete', item: user })}
        editRestrictionOf={({ user }) => (user === ROOT && auth.isEnabled ? 'undeletable' : 'none')}
        renderCells={(user) => (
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
      {dialog?.kind === 'new' && <NewUser auth={auth} onClose={close} />}
      {dialog?.kind === 'change' && <ChangeUser auth={auth} user={dialog.item} onClose={close} />}
      {dialog?.kind === 'delete' && <DeleteUser user={dialog.item} onClose={close} />}
    </>
  )
}

function NewUser({ auth, onClose }: { readonly auth: AuthState; readonly onClose: () => void }) {
  const submit = async (fields: FormData): Promise<void> => {
    await createUser(cluster.value, readName(fields, 'user'), readPassword(fields), fields.getAll('role').map(String))
  }
  return (
    <FormDialog title="New user" submitLabel="Create" submit={submit} onClose={onClose}>
      <label>
        Name <input name="name" required autofocus autocomplete="off" autocapitalize="none" spellcheck={false} />
      </label>
      <NewPasswordFields label="Password" isRequired />
      <RoleCheckboxes auth={auth} currentRoles={[]} />
    </FormDialog>
  )
}

interface EditUserProps {
  readonly auth: AuthState
  readonly user: UserWithRoles
  readonly onClose: () => void
}

function ChangeUser({ auth, user, onClose }: EditUserProps) {
  const currentRoles = user.roles.map(({ role }) => role)
  const submit = async (fields: FormData): Promise<void> => {
    const selectedRoles = new Set(fields.getAll('role').map(String))
    // A disabled checkbox is not included in the form data.
    if (user.user === ROOT) selectedRoles.add(ROOT)
    const password = readPassword(fields)
    const grant = [...selectedRoles].filter((role) => !currentRoles.includes(role))
    const revoke = currentRoles.filter((role) => !selectedRoles.has(role))
    await changeUser(cluster.value, user.user, { password, grant, revoke })
    if (password !== '' && user.user === ownName.value) logIn(`${user.user}:${password}`)
  }
  return (
    <FormDialog title={`Edit ${user.user}`} submitLabel="Save" submit={submit} onClose={onClose}>
      <RoleCheckboxes auth={auth} currentRoles={currentRoles} isRootUser={user.user === ROOT} />
      <NewPasswordFields label="New password (leave empty to keep it)" isRequired={false} userName={user.user} />
    </FormDialog>
  )
}

function DeleteUser({ user: { user }, onClose }: Omit<EditUserProps, 'auth'>) {
  return (
    <FormDialog
      title={`Delete ${user}?`}
      submitLabel="Delete"
      isDangerous
      submit={() => deleteUserOrRole(cluster.value, 'users', user)}
      onClose={onClose}
    >
      <p>
        Programs that log in as {user} are refused from then on.
        {user === ownName.value && ' You are logged in as this user.'}
      </p>
    </FormDialog>
  )
}

interface RoleCheckboxesProps {
  readonly auth: AuthState
  readonly currentRoles: readonly string[]
  /** The user root always has the role root, so that checkbox is disabled. */
  readonly isRootUser?: boolean
}

/** The maximum number of role checkboxes. The user's current roles are always included. */
const CHECKBOXES_MAX = 300

function RoleCheckboxes({ auth, currentRoles, isRootUser = false }: RoleCheckboxesProps) {
  const names = roleNames(auth)
  const shown = [...new Set([...currentRoles, ...names])].slice(0, Math.max(CHECKBOXES_MAX, currentRoles.length)).sort()
  return (
    <fieldset class="boxes">
      <legend>Roles</legend>
      {shown.map((role) => (
        <label key={role}>
          <input
            type="checkbox"
            name="role"
            value={role}
            defaultChecked={currentRoles.includes(role)}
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
