/** The table of a cluster's tokens, sorted by expiry. Tokens are created with the CLI, which can write them to a file. */
import type { TokenJson } from '../../../src/api.ts'
import { formatDuration } from '../../format.ts'
import { cluster } from '../../state.ts'
import { revokeToken } from './auth-api.ts'
import { FormDialog } from './form-dialog.tsx'
import { Table } from './table.tsx'
import { useTableDialog } from './use-table-dialog.ts'

/** A token that expires within this time is highlighted. */
const EXPIRY_WARNING_MS = 7 * 86_400_000

export function Tokens({ tokens, onChange }: { readonly tokens: readonly TokenJson[]; readonly onChange: () => void }) {
  const { dialog, open, close } = useTableDialog<TokenJson>(onChange)
  return (
    <>
      <Table
        title="Tokens"
        itemName="token"
        columns={['User', 'Id', 'Expires']}
        items={[...tokens].sort((one, other) => expiresAtMs(one) - expiresAtMs(other))}
        nameOf={({ id, user }) => `${id} of ${user}`}
        emptyText="There are no tokens. muster token add makes one."
        onDelete={(token) => open({ kind: 'delete', item: token })}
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
      {dialog?.kind === 'delete' && (
        <FormDialog
          title={`Revoke this token of ${dialog.item.user}?`}
          submitLabel="Revoke"
          isDangerous
          submit={() => revokeToken(cluster.value, dialog.item.id)}
          onClose={close}
        >
          <p>Programs that use the token {dialog.item.id} are refused from then on, and their watches end.</p>
        </FormDialog>
      )}
    </>
  )
}

function Expiry({ token }: { readonly token: TokenJson }) {
  if (token.expiration === undefined) return <span class="quiet">never</span>
  const leftMs = expiresAtMs(token) - Date.now()
  return (
    <time
      dateTime={token.expiration}
      title={token.expiration}
      class={`tag ${leftMs <= 0 ? 'bad' : leftMs < EXPIRY_WARNING_MS ? 'warn' : ''}`}
    >
      {leftMs <= 0 ? 'expired' : `in ${formatDuration(Math.ceil(leftMs / 1000))}`}
    </time>
  )
}

function expiresAtMs({ expiration }: TokenJson): number {
  return expiration === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(expiration)
}
