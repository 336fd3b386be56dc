/** The table of a cluster's tokens, sorted by expiry. Tokens are created with the CLI, which can write them to a file. */

import type { TokenJson } from '../../../src/api.ts'
import { expiryMsOf, needsRenewal } from '../../../src/attention/tokens.ts'
import { formatDuration } from '../../format.ts'
import { FormDialog } from '../../parts/form-dialog.tsx'
import { cluster } from '../../state.ts'
import { revokeToken } from './auth-api.ts'
import { type SectionDialogProps, type SectionProps, Table } from './table.tsx'

export function Tokens({ auth, onChange }: SectionProps) {
  return (
    <Table
      title="Tokens"
      itemName="token"
      columns={['User', 'Id', 'Expires']}
      items={(auth.tokens ?? []).toSorted((one, other) => expiryMsOf(one) - expiryMsOf(other) || 0)}
      nameOf={({ id, user }) => `${id} of ${user}`}
      emptyText="There are no tokens. muster token add makes one."
      DeleteDialog={RevokeToken}
      auth={auth}
      onChange={onChange}
      deleteLabel="Revoke"
      editRestrictionOf={() => 'none'}
      renderCells={(token) => (
        <>
          <th scope="row">
            <span class="name">{token.user}</span>
          </th>
          <td>
            <code>{token.id}</code> <span class="quiet">{token.note}</span>
          </td>
          <td>
            <Expiry token={token} />
          </td>
        </>
      )}
    />
  )
}

function RevokeToken({ item: { id, user }, onClose }: SectionDialogProps & { readonly item: TokenJson }) {
  const submit = () => revokeToken(cluster.value, id)
  return (
    <FormDialog
      title={`Revoke this token of ${user}?`}
      submitLabel="Revoke"
      isDangerous
      submit={submit}
      onClose={onClose}
    >
      <p>Programs that use the token {id} are refused from then on, and their watches end.</p>
    </FormDialog>
  )
}

function Expiry({ token }: { readonly token: TokenJson }) {
  if (token.expiration === undefined) return <span class="quiet">never</span>
  const leftMs = expiryMsOf(token) - Date.now()
  return (
    <time
      dateTime={token.expiration}
      title={token.expiration}
      class={`tag ${leftMs <= 0 ? 'bad' : needsRenewal(token, Date.now()) ? 'warn' : ''}`}
    >
      {leftMs <= 0 ? 'expired' : `in ${formatDuration(Math.ceil(leftMs / 1000))}`}
    </time>
  )
}
