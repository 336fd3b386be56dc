/**
 * `muster expire`: removes unconfirmed instances, for an operator who knows that they are dead. An instance is unconfirmed if its TTL has
 * run out, but the server's `--hold-mass-expiry` keeps it listed because its whole service stopped renewing.
 */

import type { Command } from 'commander'
import { removeUnconfirmed } from '../../../src/catalog/unconfirmed.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { resolveClientOptions } from '../cli/connection.ts'
import { formatError, printNotice } from '../cli/exit.ts'
import { print } from '../cli/output.ts'

/** Exit statuses. 4 has the same meaning as in `muster discover`. */
const EXIT = { done: 0, failed: 1, notFound: 4 } as const

const HELP = `
Members with --hold-mass-expiry keep instances listed as "unconfirmed" when a whole service stops renewing.
This command removes them now. An instance that has renewed meanwhile stays. An agent that comes back registers again.

Exit status: 0 removed; 1 no server answered, or it refused; 4 there is no such unconfirmed instance.

Examples:
  muster expire web
  muster expire web host1:web:8080`

export function addExpire(program: Command): void {
  program
    .command('expire')
    .description('remove instances that --hold-mass-expiry keeps listed')
    .argument('<NAME>', 'name of the service')
    .argument('[ID]', 'only this instance')
    .addHelpText('after', HELP)
    .action(async (name: string, id: string | undefined, _options: object, self: Command) => {
      process.exitCode = await run(name, id, self.optsWithGlobals())
    })
}

async function run(name: string, onlyId: string | undefined, flags: ConnectionFlags): Promise<number> {
  try {
    await using client = new MusterClient(await resolveClientOptions(flags))
    let count = 0
    for await (const id of removeUnconfirmed(client, name, onlyId)) {
      print(`${printable(id)}: removed`)
      count += 1
    }
    if (count === 0)
      printNotice(`there is no such unconfirmed instance. To list them: ${commandLine(['muster', 'discover', name])}`)
    return count === 0 ? EXIT.notFound : EXIT.done
  } catch (error) {
    if (!(error instanceof Error)) throw error
    printNotice(formatError(error))
    return EXIT.failed
  }
}
