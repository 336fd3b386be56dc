/** `muster init`: one folder for each member of a secure cluster, kept in line with the description in the administrator's folder. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { newToken } from '../../../src/auth/token-text.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { wholeNumber } from '../cli/connection.ts'
import { EXIT, runCommand, say } from '../cli/exit.ts'
import { print, withClient } from '../config/run.ts'
import { AdminFolder, CONNECTION_FILE } from './admin-folder.ts'
import { adopt } from './adopt.ts'
import { DAYS_MAX, DESCRIPTION_FILE } from './description.ts'
import { type Plan, planFolders, planRenewal } from './folders.ts'
import { planAddition, planRemoval, planUpdate, type Run } from './membership.ts'
import { CA_STEPS, planCaStep } from './replace-ca.ts'
import { ADMIN, oneMoreSeat, type Seat } from './seats.ts'

interface InitFlags {
  readonly dir: string
  readonly days?: number
  readonly add?: boolean
  readonly remove?: string
  readonly renew?: boolean
  readonly replaceCa?: keyof typeof CA_STEPS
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

/** Adds the command. */
export function addInit(program: Command): void {
  const command = program
    .command('init')
    .description('set up a secure cluster, and keep its folders up to date')
    .argument('[NAME=HOST...]', 'the members; HOST may end in :CLIENT_PORT or :CLIENT_PORT:PEER_PORT', oneMoreSeat)
    .option('--dir <DIR>', 'directory for the folders of the members and the administrator', 'muster-cluster')
    .option(
      '--days <N>',
      'how long new certificates are valid (default: certificate-days in cluster.yaml, or 365)',
      wholeNumber(1, DAYS_MAX),
    )
  const jobs = [
    new Option('--add', 'add one member to the running cluster, and write its folder'),
    new Option('--remove <NAME>', 'remove a member, and revoke its certificate'),
    new Option('--renew', 'write new certificates for all members'),
    new Option('--replace-ca <STEP>', 'take one step in replacing the CAs').choices(Object.keys(CA_STEPS)),
    new Option('--adopt', 'write folders for the cluster at --endpoints, which runs without TLS'),
  ]
  for (const [at, job] of jobs.entries())
    command.addOption(job.conflicts(jobs.slice(0, at).map((other) => other.attributeName())))
  command.addHelpText('after', HELP).action(async (seats: readonly Seat[], flags: InitFlags) => {
    const job = jobs.find((one) => one.attributeName() in flags)?.long
    const needsSeat = job === undefined ? !existsSync(join(flags.dir, ADMIN)) : job === '--add'
    if (needsSeat && seats.length === 0) command.error('error: name the members, as in a=10.0.0.1')
    if (job === '--add' && seats.length > 1) command.error('error: add one member at a time')
    if (job !== undefined && !needsSeat && seats.length > 0) command.error(`error: ${job} takes no members`)
    await runCommand(async () => {
      if (flags.adopt === true)
        await withClient(command, async (client) => begin(await adopt(client, flags.dir), flags))
      else if (job === undefined && seats.length > 0)
        await begin(await AdminFolder.create(flags.dir, seats, newToken), flags)
      else await change(command, seats[0], flags)
    })
  })
}

async function begin(admin: AdminFolder, { days }: InitFlags): Promise<number> {
  await admin.save((await planFolders(admin, { days })).changes)
  const { seats, isPlain } = admin.description
  const description = admin.file(DESCRIPTION_FILE)
  print([
    `Copy the folder of each member to its machine, and ${isPlain ? 'restart one member at a time, on its present data' : 'start it there'}:`,
    ...seats.map(
      (seat) =>
        `  ${commandLine(['musterd', '--config-file', admin.folderOf(seat)])}${isPlain ? ' --data-dir DIR' : ''}    # on ${seat.host}`,
    ),
    `${admin.path} has the keys of the CAs and root's token. Keep it secret, and keep a copy. To use it:`,
    `  export MUSTER_CONNECTION=${commandLine([admin.file(CONNECTION_FILE)])}`,
    isPlain
      ? `The cluster is not secure yet. When all clients use TLS and a login, remove "plain" from ${description} and run: muster init`
      : `To change the cluster, edit ${description} and run: muster init`,
  ])
  if (seats.length < 3) say('a cluster needs three members to survive the loss of one')
  return EXIT.done
}

async function change(command: Command, seat: Seat | undefined, flags: InitFlags): Promise<void> {
  const admin = AdminFolder.open(flags.dir)
  const carryOut = async ({ changes, steps }: Plan): Promise<void> => {
    await admin.save(changes)
    print(steps.length > 0 ? steps : ['All folders agree with the description.'])
  }
  if (flags.renew === true) return carryOut(await planRenewal(admin, flags.days))
  // Not the cluster that a variable happens to name: only this one trusts the certificates.
  command.parent?.setOptionValue(
    'connection',
    command.parent.getOptionValue('connection') ?? admin.file(CONNECTION_FILE),
  )
  await withClient(command, async (client) => {
    await carryOut(await planFor({ admin, client, days: flags.days }, seat, flags))
    return EXIT.done
  })
}

function planFor(run: Run, seat: Seat | undefined, { remove, replaceCa }: InitFlags): Promise<Plan> {
  if (seat !== undefined) return planAddition(run, seat)
  if (remove !== undefined) return planRemoval(run, remove)
  return replaceCa === undefined ? planUpdate(run) : planCaStep(run, replaceCa)
}
