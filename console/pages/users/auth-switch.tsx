/**
 * The switch and confirmation dialogs for enabling and disabling authentication.
 *
 * To prevent a lockout, enabling first makes sure that the user root exists, and lets the operator set its password.
 */

import { useSignal } from '@preact/signals'
import { GUEST, ROOT } from '../../../src/auth/access.ts'
import { revokeFullGuestAccess, userExists } from '../../../src/auth/procedures.ts'
import { describeWriteFailure } from '../../api/messages.ts'
import { FormDialog } from '../../parts/form-dialog.tsx'
import { setting } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { cluster, isReadOnly, logIn } from '../../state.ts'
import { authClient, changeUser, createUser, readOpenPeerPorts, setAuthEnabled } from './auth-api.ts'
import { NewPasswordFields, readPassword } from './fields.tsx'
import type { SectionDialogProps, SectionProps } from './table.tsx'

export function AuthSwitch({ auth, onChange }: SectionProps) {
  const isDialogOpen = useSignal(false)
  const close = (): void => {
    isDialogOpen.value = false
    onChange()
  }
  const ConfirmDialog = auth.isEnabled ? DisableAuthDialog : EnableAuthDialog
  return (
    <>
      <Notice kind={auth.isEnabled ? 'good' : 'warn'}>
        <div class="people-switch">
          <span>
            {auth.isEnabled
              ? 'Authentication is enabled. Each user can do what their roles allow.'
              : 'Authentication is disabled. Anyone who can reach this cluster can read and write everything.'}
          </span>
          {!isReadOnly.value && (
            <button type="button" onClick={setting(isDialogOpen, true)}>
              {auth.isEnabled ? 'Disable' : 'Enable'}
            </button>
          )}
        </div>
      </Notice>
      {isDialogOpen.value && <ConfirmDialog auth={auth} onClose={close} />}
    </>
  )
}

/** The choices for what guests may do once authentication is enabled. The first is the default. */
const GUEST_OPTIONS = [
  { value: 'nothing', label: 'do nothing', rights: undefined },
  { value: 'read', label: 'read everything, and change nothing', rights: { read: ['/*'] } },
  { value: 'everything', label: 'read and change everything, as now', rights: { read: ['/*'], write: ['/*'] } },
] as const

function EnableAuthDialog({ auth, onClose }: SectionDialogProps) {
  const hasRoot = auth.users.some(({ user }) => user === ROOT)
  const hasGuestRole = auth.roles.some(({ role }) => role === GUEST)
  const openPeerPorts = useSignal<readonly string[]>([])
  const submit = async (fields: FormData): Promise<void> => {
    const currentCluster = cluster.value
    const client = authClient(currentCluster)
    const password = readPassword(fields)
    if (!fields.has('allow-open-peer-port')) {
      openPeerPorts.value = await readOpenPeerPorts(currentCluster)
      if (openPeerPorts.value.length > 0) {
        throw new Error(
          `The peer port of ${openPeerPorts.value.join(', ')} requires no certificate, so any client that reaches it could bypass every login. Require peer certificates first, or confirm that the port is protected.`,
        )
      }
    }
    if (hasRoot && (await userExists(client, ROOT)))
      await changeUser(currentCluster, ROOT, { password, grant: [], revoke: [] })
    else await createUser(currentCluster, ROOT, password, [])
    const rights = GUEST_OPTIONS.find(({ value }) => value === fields.get('guests'))?.rights
    let isPartial = password !== ''
    try {
      await revokeFullGuestAccess(client)
      isPartial = true
      if (rights !== undefined) await client.request('PUT', ['roles', GUEST], { role: GUEST, grant: { kv: rights } })
      await setAuthEnabled(currentCluster, true)
    } catch (cause) {
      throw new Error(describeWriteFailure(cause, isPartial), { cause })
    }
    // Log in with the password that was just typed, so that the user need not type it again.
    logIn(password === '' ? undefined : `${ROOT}:${password}`)
  }
  return (
    <FormDialog title="Enable authentication?" submitLabel="Enable" submit={submit} onClose={onClose}>
      <p>Users with the role root can do everything. Only they can see this page and disable authentication again.</p>
      {hasRoot && <p>The user root exists. Give it a new password here if you do not know the old one.</p>}
      <NewPasswordFields
        label={hasRoot ? 'New password for root (leave empty to keep it)' : 'Password for the new user root'}
        isRequired={!hasRoot}
        userName={ROOT}
      />
      <fieldset class="boxes">
        <legend>Guests (requests without a login) may</legend>
        {GUEST_OPTIONS.map(({ value, label }, at) => (
          <label key={value}>
            <input type="radio" name="guests" value={value} defaultChecked={at === 0} />
            {label}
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

function DisableAuthDialog({ onClose }: SectionDialogProps) {
  const submit = async (): Promise<void> => {
    await setAuthEnabled(cluster.value, false)
    logIn(undefined)
  }
  return (
    <FormDialog title="Disable authentication?" submitLabel="Disable" isDangerous submit={submit} onClose={onClose}>
      <p>
        Anyone who can reach this cluster can then read and write everything, including users. Users and roles are kept.
      </p>
    </FormDialog>
  )
}
