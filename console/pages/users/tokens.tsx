/** The tokens of a cluster, those that expire first on top. They are made with the tool, which can write them to a file. */
import type { TokenJson } from '../../../src/api.ts'
import { duration } from '../../format.ts'
import { cluster } from '../../state.ts'
import { useAsked } from './asked.ts'
import { revokeToken } from './book.ts'
import { FormDialog } from './form-dialog.tsx'
import { Table } from './table.tsx'

/** A token with less time left is marked. */
const SOON_MS = 7 * 86_400_000

export function Tokens({ tokens, onChange }: { readonly tokens: readonly TokenJson[]; readonly onChange: () => void }) {
  const { now, ask, close } = useAsked<TokenJson>(onChange)
  return (
    <>
      <Table
        title="Tokens"
        noun="token"
        columns={['User', 'Id', 'Expires']}
        items={[...tokens].sort((one, other) => endOf(one) - endOf(other))}
        nameOf={({ id, user }) => `${id} of ${user}`}
        empty="There are no tokens. muster token add makes one."
        onDelete={(token) => ask({ what: 'delete', entry: token })}
        deleteWord="Revoke"
        isFixed={() => 'no'}
        row={(token) => (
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
      {now?.what === 'delete' && (
        <FormDialog
          title={`Revoke this token of ${now.entry.user}?`}
          action="Revoke"
          isDanger
          submit={() => revokeToken(cluster.value, now.entry.id)}
          onClose={close}
        >
          <p>Programs that use the token {now.entry.id} are refused from then on, and their watches end.</p>
        </FormDialog>
      )}
    </>
  )
}

function Expiry({ token }: { readonly token: TokenJson }) {
  if (token.expiration === undefined) return <span class="quiet">never</span>
  const leftMs = endOf(token) - Date.now()
  return (
    <time
      dateTime={token.expiration}
      title={token.expiration}
      class={`tag ${leftMs <= 0 ? 'bad' : leftMs < SOON_MS ? 'look' : ''}`}
    >
      {leftMs <= 0 ? 'expired' : `in ${duration(Math.ceil(leftMs / 1000))}`}
    </time>
  )
}

function endOf({ expiration }: TokenJson): number {
  return expiration === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(expiration)
}
