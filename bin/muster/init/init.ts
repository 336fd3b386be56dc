/**
 * `muster init`: creates a folder with options and certificates for each member of a secure cluster. It keeps those folders in line with
 * the cluster description, `admin/cluster.yaml`.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { newToken } from '../../../src/auth/token-text.ts'
import { ADMIN_FOLDER, folderStartCommand, INIT_DIRECTORY } from '../../../src/client/cluster/new-member.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { wholeNumber } from '../cli/connection.ts'
import { EXIT, printNotice, runCommand } from '../cli/exit.ts'
import { printLines, withClient } from '../config/shared.ts'
import { AdminFolder, CONNECTION_FILE } from './admin-folder.ts'
import { adoptCluster } from './adopt.ts'
import { CERTIFICATE_DAYS_MAX, DESCRIPTION_FILE } from './cluster-description.ts'
import { type InitPlan, planFolders, planRenewal } from './folders.ts'
import { type MemberSpec, parseMemberArg } from './member-spec.ts'
import { type InitContext, planAddition, planRemoval, planUpdate } from './membership.ts'
import { CA_STEP_INSTRUCTIONS, planCaStep } from './replace-ca.ts'

interface InitFlags {
  readonly dir: string
  readonly days?: number
  readonly add?: boolean
  readonly remove?: string
  readonly renew?: boolean
  readonly replaceCa?: keyof typeof CA_STEP_INSTRUCTIONS
  readonly adopt?: boolean
}

const HELP = `
Each member gets TLS on both ports, authentication from the first request, no rights for guests, and protection against
mass expiry. The folder "admin" gets the keys of the CAs and root's token: keep it secret, and keep a copy.

Without arguments, it updates all folders to match admin/cluster.yaml, and says what to copy where. See docs/init.md.

Examples:
  muster init a=10.0.0.1 b=10.0.0.2 c=10.0.0.3
  muster init a=localhost:2379 b=localhost:22379 c=localhost:32379
  muster init
  muster init --add d=10.0.0.4
  muster init --renew

Exit status: 0 done; 1 failed; 2 usage error.`

export function addInit(program: Command): void {
  const command = program
    .command('init')
    .description('set up a secure cluster, and keep its folders up to date')
    .argument('[NAME=HOST...]', 'the members; HOST may end in :CLIENT_PORT or :CLIENT_PORT:PEER_PORT', parseMemberArg)
    .option('--dir <DIR>', 'directory for the folders of the members and the administrator', INIT_DIRECTORY)
    .option(
      '--days <N>',
      'how long new certificates are valid (default: certificate-days in cluster.yaml, or 365)',
      wholeNumber(1, CERTIFICATE_DAYS_MAX),
    )
  const modes = [
    new Option('--add', 'add one member to the running cluster, and write its folder'),
    new Option('--remove <NAME>', 'remove a member, and revoke its certificate'),
    new Option('--renew', 'write new certificates for all members'),
    new Option('--replace-ca <STEP>', 'take one step in replacing the CAs').choices(Object.keys(CA_STEP_INSTRUCTIONS)),
    new Option('--adopt', 'write folders for the cluster at --endpoints, which runs without TLS'),
  ]
  for (const [at, mode] of modes.entries())
    command.addOption(mode.conflicts(modes.slice(0, at).map((other) => other.attributeName())))
  command.addHelpText('after', HELP).action(async (specs: readonly MemberSpec[], flags: InitFlags) => {
    const mode = modes.find((one) => one.attributeName() in flags)?.long
    const needsMembers = mode === undefined ? !existsSync(join(flags.dir, ADMIN_FOLDER)) : mode === '--add'
    if (needsMembers && specs.length === 0) command.error('error: name the members, as in a=10.0.0.1')
    if (mode === '--add' && specs.length > 1) command.error('error: add one member at a time')
    if (mode !== undefined && !needsMembers && specs.length > 0) command.error(`error: ${mode} takes no members`)
    await runCommand(async () => {
      if (flags.adopt === true)
        await withClient(command, async (client) => writeNewCluster(await adoptCluster(client, flags.dir), flags))
      else if (mode === undefined && specs.length > 0)
        await writeNewCluster(await AdminFolder.create(flags.dir, specs, newToken), flags)
      else await updateCluster(command, specs[0], flags)
    })
  })
}

async function writeNewCluster(adminFolder: AdminFolder, { days }: InitFlags): Promise<number> {
  await adminFolder.save((await planFolders(adminFolder, { days })).changes)
  const { memberSpecs, allowsPlainHttp } = adminFolder.description
  const description = adminFolder.filePath(DESCRIPTION_FILE)
  printLines([
    `Copy the folder of each member to its machine, and ${allowsPlainHttp ? 'restart one member at a time, on its present data' : 'start it there'}:`,
    ...memberSpecs.map(
      (spec) =>
        `  ${commandLine(folderStartCommand(adminFolder.memberFolder(spec)))}${allowsPlainHttp ? ' --data-dir DIR' : ''}    # on ${spec.host}`,
    ),
    `${adminFolder.path} has the keys of the CAs and root's token. Keep it secret, and keep a copy. To use it:`,
    `  export MUSTER_CONNECTION=${commandLine([adminFolder.filePath(CONNECTION_FILE)])}`,
    allowsPlainHttp
      ? `The cluster is not secure yet. When all clients use TLS and a login, remove "plain" from ${description} and run: muster init`
      : `To change the cluster, edit ${description} and run: muster init`,
  ])
  if (memberSpecs.length < 3) printNotice('a cluster needs three members to survive the loss of one')
  return EXIT.done
}

async function updateCluster(command: Command, spec: MemberSpec | undefined, flags: InitFlags): Promise<void> {
  const adminFolder = AdminFolder.open(flags.dir)
  const applyPlan = async ({ changes, instructions }: InitPlan): Promise<void> => {
    await adminFolder.save(changes)
    printLines(instructions.length > 0 ? instructions : ['All folders agree with the description.'])
  }
  if (flags.renew === true) return applyPlan(await planRenewal(adminFolder, flags.days))
  // Default to this folder's connection file. An environment variable may name another cluster, which would not trust these certificates.
  command.parent?.setOptionValue(
    'connection',
    command.parent.getOptionValue('connection') ?? adminFolder.filePath(CONNECTION_FILE),
  )
  await withClient(command, async (client) => {
    await applyPlan(await planFor({ adminFolder, client, days: flags.days }, spec, flags))
    return EXIT.done
  })
}

function planFor(
  context: InitContext,
  spec: MemberSpec | undefined,
  { remove, replaceCa }: InitFlags,
): Promise<InitPlan> {
  if (spec !== undefined) return planAddition(context, spec)
  if (remove !== undefined) return planRemoval(context, remove)
  return replaceCa === undefined ? planUpdate(context) : planCaStep(context, replaceCa)
}
