/**
 * `muster access apply`: changes users and roles to match a file, in one transaction.
 *
 * This file has the flags, the confirmation prompt and the exit status. `access-file.ts` parses the file, and the member computes the
 * differences.
 */
import type { Command } from 'commander'
import type { AccessJson } from '../../../src/api.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { confirm, isInteractive, pluralize, printLines, withClient } from '../config/shared.ts'
import { changeLines, postAccess } from './access-api.ts'
import { parseAccessFile } from './access-file.ts'

interface AccessFlags {
  readonly prune?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
}

const HELP = `
The file holds no secrets. Passwords and tokens stay as they are, unless their user is removed.

  services: [shop, billing]       # as with muster service add
  roles:
    deployer:
      readwrite: [/config]        # this directory and all below it; also read and write
  users:
    ann: [deployer]

Exit status: 0 done, or nothing differs; 1 failed; 2 usage error; 3 --dry-run found differences;
4 somebody changed access meanwhile, and nothing was written.

Examples:
  muster access apply access.yaml
  muster access apply access.yaml --prune --dry-run`

export function addAccess(program: Command): void {
  const command = program
    .command('access')
    .description('manage users, roles and services in a file')
    .command('apply')
    .description('change users and roles to match a file, in one transaction')
    .argument('<FILE>', 'YAML or JSON; - reads standard input')
    .option('--prune', 'also remove the users and roles that the file lacks, except root')
    .option('--dry-run', 'only show the difference')
    .option('-y, --yes', 'do not ask for confirmation')
    .addHelpText('after', HELP)
    .action((file: string, flags: AccessFlags) => withClient(command, (client) => apply(client, file, flags)))
}

function readAccessFile(file: string): AccessJson {
  try {
    return parseAccessFile(readTextFile(file === '-' ? 0 : file))
  } catch (error) {
    throw new RangeError(`cannot use ${file === '-' ? 'standard input' : file}: ${(error as Error).message}`)
  }
}

async function apply(client: ClusterClient, file: string, flags: AccessFlags): Promise<number> {
  const wanted = { ...readAccessFile(file), prune: flags.prune === true }
  const { index, changes } = await postAccess(client, { ...wanted, dryRun: true })
  const summary = pluralize(changes.length, 'change')
  printLines(changes.length === 0 ? ['Nothing to change.'] : changeLines(changes))
  if (changes.length === 0) return EXIT.done
  if (flags.dryRun === true) {
    printLines([`Would make ${summary}.`])
    return EXIT.differs
  }
  if (flags.yes !== true && file !== '-' && isInteractive() && !(await confirm(`Make ${summary}?`))) return EXIT.failed
  try {
    await postAccess(client, { ...wanted, prevIndex: index })
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 412) throw error
    printNotice('somebody has changed users, roles or tokens meanwhile, and nothing was written: run it again')
    return EXIT.refused
  }
  printLines([`Made ${summary}.`])
  return EXIT.done
}
