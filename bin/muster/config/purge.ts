/** `muster purge`: removes a secret that was stored by mistake from the history. */
import type { Command } from 'commander'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { keyPath } from '../cli/connection.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { requestJson } from '../users/access-api.ts'
import { confirm, isInteractive, printLines, withClient } from './shared.ts'

const HELP = `
First delete or overwrite the secret, because current values stay. Every change at or below KEY is then removed from
the history of all members and later backups. It cannot be undone, and those changes cannot be reverted afterwards.
Earlier backups and whoever has read the secret still have it, so replace the secret too.

Examples:
  muster rm /config/shop/password
  muster purge /config/shop/password`

export function addPurge(program: Command): void {
  const command = program
    .command('purge')
    .description('remove the old values of a key from the history')
    .argument('<KEY>', 'a key or a directory', keyPath)
    .option('-y, --yes', 'do not ask for confirmation')
    .addHelpText('after', HELP)
    .action((key: string, { yes }: { yes?: boolean }) =>
      withClient(command, (client) => purge(client, key, yes === true)),
    )
}

async function purge(client: ClusterClient, key: string, isConfirmed: boolean): Promise<number> {
  if (!isConfirmed && isInteractive() && !(await confirm(`Remove the history of ${key} for good?`))) return EXIT.failed
  const { exists, rollouts = [] } = await requestJson<{ exists: boolean; rollouts?: string[] }>(
    client,
    'POST',
    'purge',
    {
      key,
    },
  )
  printLines([`Purged the history of ${key}.`])
  if (exists) printNotice(`${key} still exists. If it holds the secret, delete or overwrite it, and purge again`)
  for (const group of rollouts)
    printNotice(
      `the rollout of ${group} still has an old value. See ${commandLine(['muster', 'rollout', 'status', group])}, and purge again when it is done`,
    )
  return EXIT.done
}
