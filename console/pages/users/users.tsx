/**
 * The table of users, and the dialogs that create, edit and delete a user.
 */

import { ROOT } from '../../../src/auth/access.ts'
import { FormDialog } from '../../parts/form-dialog.tsx'
import { VERBATIM } from '../../parts/hooks.ts'
import { cluster, logIn, user as ownName } from '../../state.ts'
import { type AuthState, changeUser, createUser, deleteUserOrRole, roleNames, type UserWithRoles } from './auth-api.ts'
import { NewPasswordFields, readName, readPassword } from './fields.tsx'
import { type SectionDialogProps, type SectionProps, Table } from './table.tsx'

export function Users({ auth, onChange }: SectionProps) {
  return (
    <Table
      title="Users"
      itemName="user"
      columns={['Name', 'Roles']}
      items={auth.users}
      nameOf={({ user }) => user}
      emptyText="There are no users yet."
      AddDialog={NewUser}
      EditDialog={ChangeUser}
      DeleteDialog={DeleteUser}
      auth={auth}
      onChange={onChange}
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
  )
}

function NewUser({ auth, onClose }: SectionDialogProps) {
  const submit = async (fields: FormData): Promise<void> => {
    await createUser(cluster.value, readName(fields, 'user'), readPassword(fields), fields.getAll('role').map(String))
  }
  return (
    <FormDialog title="New user" submitLabel="Create" submit={submit} onClose={onClose}>
      <label>
        Name <input name="name" required autofocus {...VERBATIM} />
      </label>
      <NewPasswordFields label="Password" isRequired />
      <RoleCheckboxes auth={auth} currentRoles={[]} />
    </FormDialog>
  )
}

function ChangeUser({ auth, item: user, onClose }: SectionDialogProps & { readonly item: UserWithRoles }) {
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

function DeleteUser({ item: { user }, onClose }: SectionDialogProps & { readonly item: UserWithRoles }) {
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
