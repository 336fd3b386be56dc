/**
 * The table of roles with their patterns, and the dialogs that create, edit and delete a role.
 */

import { GUEST, ROOT, type RoleJson } from '../../../src/auth/access.ts'
import type { KeyPatterns } from '../../../src/auth/patterns.ts'
import { patternMistake } from '../../../src/auth/procedures.ts'
import { FormDialog } from '../../parts/form-dialog.tsx'
import { VERBATIM } from '../../parts/hooks.ts'
import { cluster } from '../../state.ts'
import { addRole, changeRole, deleteUserOrRole, type RolePatterns } from './auth-api.ts'
import { readName } from './fields.tsx'
import { type SectionDialogProps, type SectionProps, Table } from './table.tsx'

export function Roles({ auth, onChange }: SectionProps) {
  return (
    <Table
      title="Roles"
      itemName="role"
      columns={['Name', READ_COLUMN, WRITE_COLUMN]}
      items={auth.roles}
      nameOf={({ role }) => role}
      emptyText="There are no roles yet."
      AddDialog={NewRole}
      EditDialog={ChangeRole}
      DeleteDialog={DeleteRole}
      auth={auth}
      onChange={onChange}
      editRestrictionOf={({ role }) => (role === ROOT ? 'readOnly' : 'none')}
      renderCells={(role) => (
        <>
          <th scope="row">
            <span class="name">{role.role}</span>
            {role.role === GUEST && <span class="quiet">without a login</span>}
          </th>
          <PatternCell column={READ_COLUMN} role={role} patterns={role.permissions.kv.read} />
          <PatternCell column={WRITE_COLUMN} role={role} patterns={role.permissions.kv.write} />
        </>
      )}
    />
  )
}

const READ_COLUMN = 'May read'
const WRITE_COLUMN = 'May write'
/** The maximum number of patterns shown in a cell. The edit dialog shows all of them. */
const PATTERNS_SHOWN_MAX = 8

interface PatternCellProps {
  readonly column: string
  readonly role: RoleJson
  readonly patterns: KeyPatterns
}

function PatternCell({ column, role, patterns }: PatternCellProps) {
  const all = patterns ?? []
  // On narrow screens without columns, `data-column` labels the cell.
  return (
    <td data-column={`${column} `}>
      {role.role === ROOT && 'everything'}
      {all.length === 0 && <span class="quiet">nothing</span>}
      {role.role !== ROOT &&
        all.slice(0, PATTERNS_SHOWN_MAX).map((pattern) => (
          <code key={pattern} class="pattern">
            {pattern.split(/(?<=.)(?=\/)/).map((part, at) => [at > 0 && <wbr key={at} />, part])}
          </code>
        ))}
      {all.length > PATTERNS_SHOWN_MAX && <span class="quiet">and {all.length - PATTERNS_SHOWN_MAX} more</span>}
    </td>
  )
}

function NewRole({ auth, onClose }: SectionDialogProps) {
  const submit = async (fields: FormData): Promise<void> => {
    const name = readName(fields, 'role')
    if (auth.roles.some(({ role }) => role === name)) throw new Error(`The role ${name} already exists.`)
    await addRole(cluster.value, name, readPatterns(fields, []))
  }
  return (
    <FormDialog title="New role" submitLabel="Create" submit={submit} onClose={onClose}>
      <label>
        Name <input name="name" required autofocus {...VERBATIM} />
      </label>
      <PatternFields read={[]} write={[]} />
    </FormDialog>
  )
}

function ChangeRole({ item: role, onClose }: SectionDialogProps & { readonly item: RoleJson }) {
  const { read, write } = role.permissions.kv
  const submit = (fields: FormData): Promise<void> =>
    changeRole(cluster.value, role, readPatterns(fields, [...(read ?? []), ...(write ?? [])]))
  return (
    <FormDialog title={`Edit the role ${role.role}`} submitLabel="Save" submit={submit} onClose={onClose}>
      <PatternFields read={read ?? []} write={write ?? []} />
    </FormDialog>
  )
}

function DeleteRole({ item: { role }, auth, onClose }: SectionDialogProps & { readonly item: RoleJson }) {
  const userCount = auth.users.filter((user) => user.roles.some((own) => own.role === role)).length
  return (
    <FormDialog
      title={`Delete the role ${role}?`}
      submitLabel="Delete"
      isDangerous
      submit={() => deleteUserOrRole(cluster.value, 'roles', role)}
      onClose={onClose}
    >
      <p>
        {role === GUEST
          ? 'Requests without a login may then do nothing.'
          : `${userCount === 1 ? 'One user has' : `${userCount} users have`} this role and will lose its permissions.`}
      </p>
    </FormDialog>
  )
}

function PatternFields({ read, write }: RolePatterns) {
  const field = { rows: 4, autocapitalize: 'none', spellcheck: false, class: 'patterns' } as const
  return (
    <>
      <p class="quiet">
        One path per line. <code>/services/web</code> matches one key, <code>/services/*</code> every key with that
        prefix.
      </p>
      <label>
        May read <textarea name="read" {...field} defaultValue={read.join('\n')} />
      </label>
      <label>
        May write <textarea name="write" {...field} defaultValue={write.join('\n')} />
      </label>
    </>
  )
}

/**
 * @param existingPatterns The role's patterns, which are accepted without validation. @throws Error if a new pattern is a mistake.
 */
function readPatterns(fields: FormData, existingPatterns: readonly string[]): RolePatterns {
  const listOf = (name: string): readonly string[] => {
    const lines = String(fields.get(name)).split('\n')
    const patterns = [...new Set(lines.map((line) => line.trim()).filter((line) => line !== ''))]
    for (const pattern of patterns) {
      const mistake = existingPatterns.includes(pattern) ? undefined : patternMistake(pattern)
      if (mistake !== undefined) throw new Error(`${mistake}.`)
    }
    return patterns
  }
  return { read: listOf('read'), write: listOf('write') }
}
