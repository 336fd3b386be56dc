/** `muster whoami`: shows the user that the cluster authenticates this client as, and its permissions. */
import type { Command } from 'commander'
import type { TokenJson } from '../../../src/api.ts'
import { printable } from '../../../src/platform/printable.ts'
import { EXIT } from '../cli/exit.ts'
import { reportStale } from '../cli/stale.ts'
import { formatTime, printLines, withClient } from '../config/shared.ts'
import { formatExamples } from '../etcdctl/command.ts'
import { parseResponse, type RoleResponse } from './access-api.ts'

interface CurrentUser {
  /** Absent if authentication is disabled. */
  readonly user?: string
  readonly roles?: readonly RoleResponse[]
  readonly token?: TokenJson
}

export function addWhoami(program: Command): void {
  const command = program
    .command('whoami')
    .description('show your user, token and permissions')
    .option('--json', 'print one line of JSON')
    .addHelpText('after', formatExamples('whoami', 'whoami --connection shop.json'))
    .action(({ json }: { json?: boolean }) =>
      withClient(command, async (client) => {
        const response = await client.request('GET', '/muster/v1/user')
        const me = parseResponse<CurrentUser>(response, 'GET')
        printLines(json === true ? [JSON.stringify(me)] : linesOf(me).map(printable))
        return response.stale ? reportStale(command.optsWithGlobals()) : EXIT.done
      }),
    )
}

function linesOf({ user, roles = [], token }: CurrentUser): readonly string[] {
  if (user === undefined) return ['Authentication is disabled, so everybody may do everything.']
  const formatList = (items: readonly string[]): string => [...new Set(items)].join(' ') || 'none'
  const validUntil = token?.expiration === undefined ? 'it is revoked' : formatTime(token.expiration)
  return [
    `user   ${user}`,
    ...(token === undefined ? [] : [`token  ${token.id}, valid until ${validUntil}`]),
    `roles  ${formatList(roles.map(({ role }) => role))}`,
    `read   ${formatList(roles.flatMap(({ permissions }) => permissions.kv.read ?? []))}`,
    `write  ${formatList(roles.flatMap(({ permissions }) => permissions.kv.write ?? []))}`,
  ]
}
