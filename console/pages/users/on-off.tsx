/**
 * Enabling and disabling authentication, with what that means said first.
 *
 * Owns: that nobody locks themselves out: there is a root whose password they know before the cluster asks for it.
 */

import { useSignal } from '@preact/signals'
import { revokeFullGuestAccess, userExists } from '../../../src/auth/procedures.ts'
import { failureOf } from '../../api/messages.ts'
import { Notice } from '../../parts/notice.tsx'
import { cluster, isReadOnly, logIn } from '../../state.ts'
import { authClient, type Book, changeUser, makeUser, readOpenPeerPorts, setOn } from './book.ts'
import { FormDialog, NewPassword, passwordIn } from './form-dialog.tsx'
import { GUEST, ROOT } from './rights.ts'
import type { SectionProps } from './users.tsx'

export function OnOff({ book, onChange }: SectionProps) {
  const isAsked = useSignal(false)
  const ask = (): void => {
    isAsked.value = true
  }
  const close = (): void => {
    isAsked.value = false
    onChange()
  }
  const Question = book.isOn ? TurnOff : TurnOn
  return (
    <>
      <Notice kind={book.isOn ? 'good' : 'look'}>
        <div class="people-switch">
          <span>
            {book.isOn
              ? 'Authentication is enabled. Each user can do what their roles allow.'
              : 'Authentication is disabled. Anyone who can reach this cluster can read and write everything.'}
          </span>
          {!isReadOnly.value && (
            <button type="button" onClick={ask}>
              {book.isOn ? 'Disable' : 'Enable'}
            </button>
          )}
        </div>
      </Notice>
      {isAsked.value && <Question book={book} onClose={close} />}
    </>
  )
}

interface QuestionProps {
  readonly book: Book
  readonly onClose: () => void
}

/** What requests without a login may do from then on. The first is the default. */
const GUESTS = [
  { value: 'nothing', says: 'do nothing', rights: undefined },
  { value: 'read', says: 'read everything, and change nothing', rights: { read: ['/*'] } },
  { value: 'everything', says: 'read and change everything, as now', rights: { read: ['/*'], write: ['/*'] } },
] as const

function TurnOn({ book, onClose }: QuestionProps) {
  const hasRoot = book.users.some(({ user }) => user === ROOT)
  const hasGuestRole = book.roles.some(({ role }) => role === GUEST)
  const openPeerPorts = useSignal<readonly string[]>([])
  const submit = async (fields: FormData): Promise<void> => {
    const of = cluster.value
    const client = authClient(of)
    const password = passwordIn(fields)
    if (!fields.has('allow-open-peer-port')) {
      openPeerPorts.value = await readOpenPeerPorts(of)
      if (openPeerPorts.value.length > 0) {
        throw new Error(
          `The peer port of ${openPeerPorts.value.join(', ')} requires no certificate, so any client that reaches it could bypass every login. Require peer certificates first, or confirm that the port is protected.`,
        )
      }
    }
    if (hasRoot && (await userExists(client, ROOT))) await changeUser(of, ROOT, { password, grant: [], revoke: [] })
    else await makeUser(of, ROOT, password, [])
    const rights = GUESTS.find(({ value }) => value === fields.get('guests'))?.rights
    let isPartial = password !== ''
    try {
      await revokeFullGuestAccess(client)
      isPartial = true
      if (rights !== undefined) await client.request('PUT', ['roles', GUEST], { role: GUEST, grant: { kv: rights } })
      await setOn(of, true)
    } catch (cause) {
      throw new Error(failureOf(cause, isPartial), { cause })
    }
    // Whoever has just said the password need not say it again.
    logIn(password === '' ? undefined : `${ROOT}:${password}`)
  }
  return (
    <FormDialog title="Enable authentication?" action="Enable" submit={submit} onClose={onClose}>
      <p>Users with the role root can do everything. Only they can see this page and disable authentication again.</p>
      {hasRoot && <p>The user root exists. Give it a new password here if you do not know the old one.</p>}
      <NewPassword
        label={hasRoot ? 'New password for root (leave empty to keep it)' : 'Password for the new user root'}
        isRequired={!hasRoot}
        of={ROOT}
      />
      <fieldset class="boxes">
        <legend>Guests (requests without a login) may</legend>
        {GUESTS.map(({ value, says }, at) => (
          <label key={value}>
            <input type="radio" name="guests" value={value} defaultChecked={at === 0} />
            {says}
          </label>
        ))}
      </fieldset>
      {hasGuestRole && <p>What the role guest allows on particular paths stays allowed.</p>}
      {openPeerPorts.value.length > 0 && (
        <fieldset class="boxes">
          <legend>Peer port</legend>
          <label>
            <input type="checkbox" name="allow-open-peer-port" />A firewall or a private network admits only the members
          </label>
        </fieldset>
      )}
    </FormDialog>
  )
}

function TurnOff({ onClose }: QuestionProps) {
  const submit = async (): Promise<void> => {
    await setOn(cluster.value, false)
    logIn(undefined)
  }
  return (
    <FormDialog title="Disable authentication?" action="Disable" isDanger submit={submit} onClose={onClose}>
      <p>
        Anyone who can reach this cluster can then read and write everything, including users. Users and roles are kept.
      </p>
    </FormDialog>
  )
}
