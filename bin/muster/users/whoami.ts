/** `muster whoami`: whom the cluster takes this login for, and what it may do. */
import type { Command } from 'commander'
import type { TokenJson } from '../../../src/api.ts'
import { printable } from '../../../src/platform/printable.ts'
import { EXIT } from '../cli/exit.ts'
import { reportStale } from '../cli/stale.ts'
import { print, timeText, withClient } from '../config/run.ts'
import { examples } from '../etcdctl/command.ts'
import { bodyOf, type RoleAnswer } from './access-api.ts'

interface CurrentUser {
  /** Missing: authentication is disabled. */
  readonly user?: string
  readonly roles?: readonly RoleAnswer[]
  readonly token?: TokenJson
}

export function addWhoami(program: Command): void {
  const command = program
    .command('whoami')
    .description('show your user, token and permissions')
    .option('--json', 'print one line of JSON')
    .addHelpText('after', examples('whoami', 'whoami --connection shop.json'))
    .action(({ json }: { json?: boolean }) =>
      withClient(command, async (client) => {
        const answer = await client.request('GET', '/muster/v1/user')
        const me = bodyOf<CurrentUser>(answer, 'GET')
        print(json === true ? [JSON.stringify(me)] : linesOf(me).map(printable))
        return answer.stale ? reportStale(command.optsWithGlobals()) : EXIT.done
      }),
    )
}

function linesOf({ user, roles = [], token }: CurrentUser): readonly string[] {
  if (user === undefined) return ['Authentication is disabled, so everybody may do everything.']
  const listed = (items: readonly string[]): string => [...new Set(items)].join(' ') || 'none'
  const end = token?.expiration === undefined ? 'it is revoked' : timeText(token.expiration)
  return [
    `user   ${user}`,
    ...(token === undefined ? [] : [`token  ${token.id}, valid until ${end}`]),
    `roles  ${listed(roles.map(({ role }) => role))}`,
    `read   ${listed(roles.flatMap(({ permissions }) => permissions.kv.read ?? []))}`,
    `write  ${listed(roles.flatMap(({ permissions }) => permissions.kv.write ?? []))}`,
  ]
}
