/**
 * `muster apply`: brings a file into the store, in one transaction.
 *
 * Owns: its flags, the question on a terminal, exit status. Leaves to others: the work (`src/agents/config/`).
 */
import { basename } from 'node:path'
import process from 'node:process'
import { createInterface } from 'node:readline/promises'
import { isatty } from 'node:tty'
import { type Command, Option } from 'commander'
import { apply, compare } from '../../../src/agents/config/apply.ts'
import { ConfigError } from '../../../src/agents/config/errors.ts'
import { FORMATS, type Format, readSource } from '../../../src/agents/config/source.ts'
import type { Keys } from '../../../src/client/keys.ts'
import { keyPath } from '../cli/connection.ts'
import { EXIT, say } from '../cli/exit.ts'
import { differenceLines } from './difference-text.ts'
import { counted, print, withClient } from './run.ts'

interface ApplyFlags {
  readonly prefix?: string
  readonly format?: Format
  readonly prune?: boolean
  readonly dryRun?: boolean
  readonly yes?: boolean
  readonly note?: string
  readonly values: boolean
}

const HELP = `
FILE is YAML, JSON, TOML, .env or properties, or a directory whose files become keys. It may also be a recursive v2
listing, or what etcd-dump, consul kv export or the console wrote. Values are stored exactly as written.

It shows the difference, asks for confirmation on a terminal, and then writes all changes or none.

Exit status: 0 done, or nothing differs; 1 failed; 2 usage error; 3 --dry-run found differences;
4 somebody changed the prefix meanwhile, and nothing was written.

Examples:
  muster apply app.yaml --prefix /app
  muster apply app.yaml --prefix /app --prune --dry-run
  muster apply .env --prefix /app --no-values --note "release 2.4"`

/** Adds the command. */
export function addApply(program: Command): void {
  const command = program
    .command('apply')
    .description('write a configuration file to a prefix, in one transaction')
    .argument('<FILE>', 'a file or a directory; - reads standard input')
    .option('--prefix <PATH>', 'the directory in the store that receives the keys', keyPath)
    .addOption(new Option('--format <FORMAT>', 'format of FILE, if its name does not show it').choices(FORMATS))
    .option('--prune', 'also remove the keys that the file lacks, unless they have a TTL')
    .option('--dry-run', 'only show the difference')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--note <TEXT>', 'note for the history (default: the name of the file)')
    .option('--no-values', 'show only the names of keys, to keep secrets out of logs')
    .addHelpText('after', HELP)
    .action((file: string, flags: ApplyFlags) => withClient(command, (client) => run(client, file, flags)))
}

async function run(client: Keys, file: string, flags: ApplyFlags): Promise<number> {
  const wanted = readSource(file, flags.prefix, flags.format)
  const prune = flags.prune === true
  if (prune && flags.prefix === undefined)
    throw new ConfigError('MUSTER_CONFIG_MISFIT', '--prune needs --prefix, which says where to prune')
  const comparison = await compare(client, wanted, prune)
  const { differences, changes, extraCount } = comparison.plan
  print(differences.flatMap((difference) => differenceLines(difference, flags.values)))
  if (extraCount > 0) print([`Only in the store: ${counted(extraCount, 'key')}. --prune removes such keys.`])
  if (changes.length === 0) {
    print([`Nothing to change in ${wanted.prefix}.`])
    return EXIT.done
  }
  const amount = `${counted(differences.length, 'change')} to ${wanted.prefix}`
  if (flags.dryRun === true) {
    print([`Would make ${amount}.`])
    return EXIT.differs
  }
  if (flags.yes !== true && file !== '-' && isatty(0) && isatty(1) && !(await agrees(`Make ${amount}? [y/N] `))) {
    say('nothing was written')
    return EXIT.failed
  }
  const index = await apply(client, comparison, flags.note ?? (file === '-' ? 'apply' : `apply ${basename(file)}`))
  print([`Made ${amount}. To take that back: muster revert ${index ?? wanted.prefix}`])
  return EXIT.done
}

async function agrees(question: string): Promise<boolean> {
  using lines = createInterface({ input: process.stdin, output: process.stdout })
  return /^y(es)?$/i.test((await lines.question(question).catch(() => '')).trim())
}
