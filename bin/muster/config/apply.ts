/**
 * `muster apply`: writes a configuration file to the store in one transaction.
 *
 * This file has the flags, the confirmation prompt and the exit status. Comparing and writing are in `src/agents/apply/`. The "shape" of a
 * document is what plain keys cannot express: its lists, order and types. It is stored in separate keys.
 */

import { basename } from 'node:path'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { apply, type Comparison, compare, GuardFailedError } from '../../../src/agents/apply/apply.ts'
import { ConfigError } from '../../../src/agents/apply/errors.ts'
import { DIALECTS, FORMATS, readSource, type SourceOptions } from '../../../src/agents/apply/source.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import type { Keys } from '../../../src/client/keys/keys.ts'
import { keyPath } from '../cli/connection.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { differenceLines } from './difference-text.ts'
import { addWaitOptions, RolloutWait, type RolloutWaitFlags } from './rollout-wait.ts'
import {
  confirm,
  EXIT_ROLLOUT_FAILED,
  historyCommand,
  isInteractive,
  pluralize,
  printLines,
  withClient,
} from './shared.ts'
import { addValuesOptions } from './values-option.ts'

interface ApplyFlags extends Pick<SourceOptions, 'prefix' | 'format' | 'documents'>, RolloutWaitFlags {
  readonly prune?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
  readonly note?: string
}

/**
 * A rollout group is a set of program instances that get a change one after another. The keys that it follows may change constantly, so
 * after this many conflicts the change is written without guarding against concurrent rollouts.
 */
const CONFLICTS_MAX = 5

const HELP = `
FILE is YAML, JSON, TOML, .env or properties, or a directory whose files become keys. It may also be a recursive v2
listing, or what etcd-dump, consul kv export or the console wrote. Values are stored exactly as written.
A list is replaced completely, not merged. muster export --format turns the keys into a file again.

It shows the difference, asks for confirmation on a terminal, and then writes all changes or none. Values may be secrets,
so a pipe or a log gets only the names of keys, unless you give --values.

Exit status: 0 done, or nothing differs; 1 failed; 2 usage error; 3 --dry-run found differences;
4 somebody changed the prefix meanwhile, and nothing was written; 5 its rollout failed, or did not end in time.

Examples:
  muster apply app.yaml --prefix /app
  muster apply app.yaml --prefix /app --prune --dry-run
  muster apply base.yaml prod.yaml --prefix /app --wait --revert-on-failure
  muster apply .env --prefix /app --note "release 2.4"`

export function addApply(program: Command): void {
  const command = program
    .command('apply')
    .description('write a configuration file to a prefix, in one transaction')
    .argument('<FILE...>', 'a file or a directory; - reads standard input; later files override earlier ones')
    .option('--prefix <PATH>', 'the directory in the store that receives the keys', keyPath)
    .addOption(
      new Option('--format <FORMAT>', 'format of FILE, if its name does not show it').choices([
        ...FORMATS,
        ...DIALECTS,
      ]),
    )
    .option(
      '--documents <LIST>',
      'which documents of a YAML or properties file to take and merge: 2, or 1,3, or all',
      parseDocumentsFlag,
    )
    .option('--prune', 'also remove the keys that the file lacks, unless they have a TTL')
    .option('--dry-run', 'only show the difference')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--note <TEXT>', 'note for the history (default: the name of the file)')
    .addHelpText('after', HELP)
    .action((files: readonly string[], flags: ApplyFlags) => withClient(command, (client) => run(client, files, flags)))
  addValuesOptions(command)
  addWaitOptions(command).option('--revert-on-failure', 'like --wait, and revert the change if a copy refuses it')
}

function parseDocumentsFlag(text: string): SourceOptions['documents'] {
  if (text === 'all') return text
  if (/^[1-9]\d*(,[1-9]\d*)*$/.test(text)) return text.split(',').map(Number)
  throw new InvalidArgumentError('Expected numbers from 1 on, such as 2 or 1,3, or all.')
}

async function run(client: ClusterClient, files: readonly string[], flags: ApplyFlags): Promise<number> {
  const wanted = readSource(files, { ...flags, hidesValues: !flags.values, warn: printNotice })
  const prune = flags.prune === true
  if (prune && flags.prefix === undefined)
    throw new ConfigError('MUSTER_CONFIG_MISFIT', '--prune needs --prefix, which says where to prune')
  const rolloutWait = new RolloutWait(client, flags)
  for (let conflicts = 0; ; conflicts += 1) {
    let comparison = await compare(client, wanted, prune)
    if (rolloutWait.isEnabled && flags.dryRun !== true) {
      const guards = await rolloutWait.waitBeforeWrite(comparison)
      if (guards === undefined) return EXIT_ROLLOUT_FAILED
      comparison = { ...(await compare(client, wanted, prune)), guards: conflicts < CONFLICTS_MAX ? guards : [] }
    }
    try {
      return await confirmAndWrite(client, comparison, files, flags, rolloutWait)
    } catch (error) {
      if (!(error instanceof GuardFailedError)) throw error
      printLines(['Another change came first. Comparing again.'])
    }
  }
}

async function confirmAndWrite(
  client: Keys,
  comparison: Comparison,
  files: readonly string[],
  flags: ApplyFlags,
  rolloutWait: RolloutWait,
): Promise<number> {
  const { prefix } = comparison.desired
  const { differences, emptiedDirs, storeOnlyCount, lacksOnlyShape } = comparison.plan
  const note = flags.note ?? ['apply', ...files.filter((file) => file !== '-').map((file) => basename(file))].join(' ')
  const isUnchanged = differences.length === 0 || lacksOnlyShape
  if (!isUnchanged) printLines(differenceLines(differences, flags.values))
  if (storeOnlyCount > 0)
    printLines([`Only in the store: ${pluralize(storeOnlyCount, 'key')}. --prune removes such keys.`])
  if (isUnchanged) {
    printLines([`Nothing to change in ${prefix}.`])
    if (flags.dryRun === true) return EXIT.done
    if ((await apply(client, comparison, note, printNotice)) !== undefined) {
      if (differences.length > 0) printLines(['Recorded its lists, order and types.'])
      if (emptiedDirs.length > 0) printLines(['Removed its empty directories.'])
    }
    return rolloutWait.waitAfterWrite(comparison, undefined)
  }
  const summary = `${pluralize(differences.length, 'change')} to ${prefix}`
  if (flags.dryRun === true) {
    printLines([`Would make ${summary}.`])
    return EXIT.differs
  }
  if (flags.yes !== true && !files.includes('-') && isInteractive() && !(await confirm(`Make ${summary}?`)))
    return EXIT.failed
  const result = await apply(client, comparison, note, printNotice)
  printLines([
    `Made ${summary}. ${result === undefined ? `For its index, see ${historyCommand(prefix)}` : `To take that back: muster revert ${result.index}`}`,
  ])
  return rolloutWait.waitAfterWrite(comparison, result)
}
