/**
 * `muster init`: creates a folder with options and certificates for each member of a secure cluster. It keeps those folders in line with
 * the cluster description, `admin/cluster.yaml`.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { ADMIN_FOLDER, CONNECTION_FILE, INIT_DIRECTORY, RECORD_FILE } from '../../../src/client/cluster/new-member.ts'
import { DISK } from '../../../src/init/machine.ts'
import { parseRecord } from '../../../src/init/plan/admin-folder.ts'
import { CERTIFICATE_DAYS_MAX, defaultCaFiles } from '../../../src/init/plan/cluster-description.ts'
import type { CaStep, InitMode } from '../../../src/init/plan/inputs.ts'
import { type MemberSpec, parseHost, parseMemberArg } from '../../../src/init/plan/member-spec.ts'
import { CA_STEP_INSTRUCTIONS } from '../../../src/init/plan/replace-ca.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { decodeText } from '../../../src/platform/text-file.ts'
import { wholeNumber } from '../cli/connection.ts'
import { runCommand } from '../cli/exit.ts'
import { withClient } from '../config/shared.ts'
import { runInit } from './run.ts'

interface InitFlags {
  readonly dir: string
  readonly days?: number
  readonly names?: readonly string[]
  readonly add?: boolean
  readonly remove?: string
  readonly renew?: boolean
  readonly replaceCa?: CaStep
  readonly adopt?: boolean
  readonly force?: boolean
  readonly dryRun?: boolean
}

const HELP = `
Each member gets TLS on both ports, authentication from the first request, no rights for guests, and protection against
mass expiry. The folder "admin" gets the keys of the CAs and root's token: keep it secret, and keep a current copy.

Without arguments, it updates all folders to match admin/cluster.yaml, and says what to copy where. It first asks
the members, and refuses to work from an old copy of the admin folder. See docs/init.md.

Examples:
  muster init a=10.0.0.1 b=10.0.0.2 c=10.0.0.3
  muster init a=localhost:2379 b=localhost:22379 c=localhost:32379
  muster init
  muster init --add d=10.0.0.4
  muster init --renew --dry-run

Exit status: 0 done; 1 failed; 2 usage error; 3 with --dry-run: there is something to change.`

export function addInit(program: Command): void {
  const command = program
    .command('init')
    .description('set up a secure cluster, and keep its folders up to date')
    .argument('[NAME=HOST...]', 'the members; HOST may end in :CLIENT_PORT or :CLIENT_PORT:PEER_PORT', parseMember)
    .option('--dir <DIR>', 'directory for the folders of the members and the administrator', INIT_DIRECTORY)
    .option(
      '--days <N>',
      'how long new certificates are valid (default: certificate-days in cluster.yaml, or 365)',
      wholeNumber(1, CERTIFICATE_DAYS_MAX),
    )
    .option(
      '--names <HOSTS>',
      "for a new cluster: further names by which clients reach every member, such as a load balancer's, comma-separated",
      parseNames,
    )
    .option('--dry-run', 'print the actions, and change nothing')
    .option('--force', 'in an emergency, work from this copy of the admin folder although members have a newer one')
  const modes = [
    new Option('--add', 'add one member to the running cluster, and write its folder'),
    new Option('--remove <NAME>', 'remove a member, and revoke its certificate'),
    new Option('--renew', 'write new certificates for all members'),
    new Option('--replace-ca <STEP>', 'take one step in replacing the CAs').choices(Object.keys(CA_STEP_INSTRUCTIONS)),
    new Option(
      '--adopt',
      'write folders for the cluster at --endpoints, which runs without TLS or has lost its admin folder',
    ),
  ]
  for (const [at, mode] of modes.entries())
    command.addOption(mode.conflicts(modes.slice(0, at).map((other) => other.attributeName())))
  command.addHelpText('after', HELP).action(async (specs: readonly MemberSpec[], flags: InitFlags) => {
    const mode = modes.find((one) => one.attributeName() in flags)?.long
    const needsMembers = mode === undefined ? !existsSync(join(flags.dir, ADMIN_FOLDER)) : mode === '--add'
    if (needsMembers && specs.length === 0) command.error('error: name the members, as in a=10.0.0.1')
    if (mode === '--add' && specs.length > 1) command.error('error: add one member at a time')
    if (mode !== undefined && !needsMembers && specs.length > 0) command.error(`error: ${mode} takes no members`)
    const request = { directory: flags.dir, mode: modeOf(specs, flags), days: flags.days, force: flags.force }
    if (flags.names !== undefined && request.mode.kind !== 'create')
      command.error(`error: --names is for a new cluster. Edit "names" in ${ADMIN_FOLDER}/cluster.yaml instead`)
    const isDryRun = flags.dryRun === true
    await runCommand(async () => {
      if (request.mode.kind === 'create') return runInit(request, undefined, isDryRun)
      if (request.mode.kind !== 'adopt') connectByAdminFolder(command, flags.dir)
      await withClient(command, (client, options) => runInit(request, { client, options }, isDryRun))
      return undefined
    })
  })
}

function parseMember(text: string, earlier: readonly MemberSpec[] | undefined): readonly MemberSpec[] {
  return asArgument(() => parseMemberArg(text, earlier))
}

function parseNames(text: string, earlier: readonly string[] = []): readonly string[] {
  return asArgument(() => [...earlier, ...text.split(',').map((name) => parseHost(name.trim()))])
}

function asArgument<T>(parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    throw new InvalidArgumentError(messageOf(error))
  }
}

function modeOf(specs: readonly MemberSpec[], { add, remove, renew, replaceCa, adopt, names }: InitFlags): InitMode {
  if (specs[0] !== undefined) return add === true ? { kind: 'add', spec: specs[0] } : { kind: 'create', specs, names }
  if (remove !== undefined) return { kind: 'remove', name: remove }
  if (replaceCa !== undefined) return { kind: 'replaceCa', step: replaceCa }
  return { kind: adopt === true ? 'adopt' : renew === true ? 'renew' : 'update' }
}

/** Sets the defaults of the connection's flags. An environment variable may name another cluster, which would not trust these certificates. */
function connectByAdminFolder({ parent: program }: Command, directory: string): void {
  const path = (name: string): string => join(directory, ADMIN_FOLDER, name)
  const record = DISK.read(path(RECORD_FILE))
  const { endpoints } = parseRecord(directory, record && decodeText(record))
  if (program === null || program.getOptionValue('connection') !== undefined) return
  // The operator may keep root's token elsewhere. Members tell their generation without it.
  const defaults = existsSync(path(CONNECTION_FILE))
    ? { connection: path(CONNECTION_FILE) }
    : { connection: '', endpoints: endpoints.join(), caFile: path(defaultCaFiles('ca').cert) }
  for (const [name, value] of Object.entries(defaults))
    program.setOptionValue(name, program.getOptionValue(name) ?? value)
}
