/**
 * The roles of a cluster with their patterns: the table, and the dialogs that make, change and delete one.
 */
import { cluster } from '../../state.ts'
import { useAsked } from './asked.ts'
import { type Book, changeRole, makeRole, type Rights, remove } from './book.ts'
import { FormDialog } from './form-dialog.tsx'
import { GUEST, type Patterns, ROOT, type Role } from './rights.ts'
import { Table } from './table.tsx'
import type { SectionProps } from './users.tsx'

export function Roles({ book, onChange }: SectionProps) {
  const { now, ask, close } = useAsked<Role>(onChange)
  return (
    <>
      <Table
        title="Roles"
        noun="role"
        columns={['Name', READ, WRITE]}
        items={book.roles}
        nameOf={({ role }) => role}
        empty="There are no roles yet."
        onAdd={() => ask({ what: 'new' })}
        onChange={(role) => ask({ what: 'change', entry: role })}
        onDelete={(role) => ask({ what: 'delete', entry: role })}
        isFixed={({ role }) => (role === ROOT ? 'wholly' : 'no')}
        row={(role) => (
          <>
            <th scope="row">
              <span class="name">{role.role}</span>
              {role.role === GUEST && <span class="quiet">without a login</span>}
            </th>
            <PatternCell column={READ} role={role} patterns={role.permissions.kv.read} />
            <PatternCell column={WRITE} role={role} patterns={role.permissions.kv.write} />
          </>
        )}
      />
      {now?.what === 'new' && <NewRole book={book} onClose={close} />}
      {now?.what === 'change' && <ChangeRole role={now.entry} onClose={close} />}
      {now?.what === 'delete' && <DeleteRole role={now.entry} book={book} onClose={close} />}
    </>
  )
}

const READ = 'May read'
const WRITE = 'May write'
/** Patterns in a cell; the dialog has all of them. */
const PATTERNS_SHOWN_MAX = 8

interface PatternCellProps {
  readonly column: string
  readonly role: Role
  readonly patterns: Patterns
}

function PatternCell({ column, role, patterns }: PatternCellProps) {
  const all = patterns ?? []
  // Where there is no room for columns the cell says which it is of.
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

function NewRole({ book, onClose }: { readonly book: Book; readonly onClose: () => void }) {
  const submit = async (fields: FormData): Promise<void> => {
    const name = String(fields.get('name')).trim()
    if (name.includes('/')) throw new Error('A name cannot contain "/".')
    if (book.roles.some(({ role }) => role === name)) throw new Error(`The role ${name} already exists.`)
    await makeRole(cluster.value, name, rightsIn(fields, []))
  }
  return (
    <FormDialog title="New role" action="Create" submit={submit} onClose={onClose}>
      <label>
        Name <input name="name" required autofocus autocomplete="off" autocapitalize="none" spellcheck={false} />
      </label>
      <PatternFields read={[]} write={[]} />
    </FormDialog>
  )
}

function ChangeRole({ role, onClose }: { readonly role: Role; readonly onClose: () => void }) {
  const { read, write } = role.permissions.kv
  const submit = (fields: FormData): Promise<void> =>
    changeRole(cluster.value, role, rightsIn(fields, [...(read ?? []), ...(write ?? [])]))
  return (
    <FormDialog title={`Edit the role ${role.role}`} action="Save" submit={submit} onClose={onClose}>
      <PatternFields read={read ?? []} write={write ?? []} />
    </FormDialog>
  )
}

interface DeleteProps {
  readonly role: Role
  readonly book: Book
  readonly onClose: () => void
}

function DeleteRole({ role: { role }, book, onClose }: DeleteProps) {
  const holders = book.users.filter((user) => user.roles.some((own) => own.role === role)).length
  return (
    <FormDialog
      title={`Delete the role ${role}?`}
      action="Delete"
      isDanger
      submit={() => remove(cluster.value, 'roles', role)}
      onClose={onClose}
    >
      <p>
        {role === GUEST
          ? 'Requests without a login may then do nothing.'
          : `${holders === 1 ? 'One user has' : `${holders} users have`} this role and will lose its permissions.`}
      </p>
    </FormDialog>
  )
}

function PatternFields({ read, write }: Rights) {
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

/** @param known those that the role has: they may be as they are. @throws Error for one that could cover nothing. */
function rightsIn(fields: FormData, known: readonly string[]): Rights {
  const listOf = (name: string): readonly string[] => {
    const lines = String(fields.get(name)).split('\n')
    const patterns = [...new Set(lines.map((line) => line.trim()).filter((line) => line !== ''))]
    const wrong = patterns.find((pattern) => !/^(\/|\*$)/.test(pattern) && !known.includes(pattern))
    if (wrong !== undefined) throw new Error(`"${wrong}" matches nothing: paths begin with "/".`)
    return patterns
  }
  return { read: listOf('read'), write: listOf('write') }
}
