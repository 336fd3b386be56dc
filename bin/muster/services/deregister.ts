/** `muster deregister`: removes an instance that has no agent. */

import process from 'node:process'
import type { Command } from 'commander'
import { deregister, readAllInstances } from '../../../src/agents/register/permanent.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { printable } from '../../../src/platform/printable.ts'
import { resolveClientOptions } from '../cli/connection.ts'
import { print } from '../cli/output.ts'
import { type AgentFlags, registrationSettingsOf } from './agent-flags.ts'
import { findInstance, runInstanceCommand } from './named-instance.ts'

const HELP = `
It removes what "muster register --permanent" has written, or the record of a crash. Give the same --layout, --prefix and
--domain as there.

Exit status: 0 removed; 1 an agent registers it, or no server answered; 4 there is no such instance.

Examples:
  muster deregister db 10.0.0.8:5432`

export function addDeregister(program: Command): void {
  program
    .command('deregister')
    .description('remove a permanent registration')
    .argument('<NAME>', 'name of the service')
    .argument('[ID]', 'id or HOST:PORT, if there are several')
    .option('--layout <NAMES>', 'which keys to remove, separated by commas (default: registrator)')
    .option('--prefix <PATH>', 'directory of the services (default: /services)')
    .option('--domain <DOMAIN>', 'domain for skydns2 (default: skydns.local)')
    .addHelpText('after', HELP)
    .action(async (name: string, id: string | undefined, _options: object, self: Command) => {
      process.exitCode = await runInstanceCommand(() => run(name, id, self.optsWithGlobals()))
    })
}

async function run(name: string, id: string | undefined, flags: AgentFlags): Promise<void> {
  const settings = registrationSettingsOf(flags)
  await using client = new MusterClient(await resolveClientOptions(flags))
  const instance = findInstance(await readAllInstances(client, name, settings), name, id)
  await deregister(client, instance, settings)
  print(`${printable(instance.id)}: removed`)
}
