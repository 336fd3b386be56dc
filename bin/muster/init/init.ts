/**
 * `muster init`: all that a secure cluster needs, as one folder for each member and one for the administrator.
 *
 * Owns: its flags, the order of the steps, and what is printed. Leaves to others: the files (`folders.ts`).
 */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { type Command, Option } from 'commander'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { connectionText, readConnection } from '../../../src/client/connection-file.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { replaceFile } from '../../../src/platform/replace-file.ts'
import { wholeNumber } from '../cli/connection.ts'
import { EXIT, failureText, say } from '../cli/exit.ts'
import { NotYet, retrying } from '../cluster/retry.ts'
import { print, withClient } from '../config/run.ts'
import { CONNECTION_FILE, Folders } from './folders.ts'
import { ADMIN, clientUrlOf, isSameName, oneMoreSeat, peerUrlOf, type Seat } from './seats.ts'

interface InitFlags {
  readonly dir: string
  readonly days: number
  readonly add?: boolean
  readonly renew?: boolean
}

const SETTLE_MS_MAX = 60_000

const HELP = `
Each member gets TLS on both ports, authentication from the first request, no rights for guests, and protection against
mass expiry. The folder "admin" gets the keys of the CAs and root's token: keep it secret, and keep a copy.

Examples:
  muster init a=10.0.0.1 b=10.0.0.2 c=10.0.0.3
  muster init a=localhost:2379 b=localhost:22379 c=localhost:32379
  muster init --add d=10.0.0.4
  muster init --renew

Exit status: 0 done; 1 failed; 2 usage error.`

/** Adds the command. */
export function addInit(program: Command): void {
  const command = program
    .command('init')
    .description('set up a secure cluster, add a member, or renew certificates')
    .argument('[NAME=HOST...]', 'the members; HOST may end in :CLIENT_PORT or :CLIENT_PORT:PEER_PORT', oneMoreSeat)
    .option('--dir <DIR>', 'where the folders are', 'muster-cluster')
    .option('--days <N>', 'how long the certificates of members are valid', wholeNumber(1, 3650), 365)
    .option('--add', 'add one member to the running cluster, and write its folder')
    .addOption(new Option('--renew', 'write new certificates for all members').conflicts('add'))
    .addHelpText('after', HELP)
    .action(async (seats: readonly Seat[], flags: InitFlags) => {
      const [seat] = seats
      if (flags.renew === true ? seat !== undefined : seat === undefined)
        command.error(
          `error: ${flags.renew === true ? '--renew takes no members' : 'name the members, as in a=10.0.0.1'}`,
        )
      if (flags.add === true && seats.length > 1) command.error('error: add one member at a time')
      try {
        if (seat === undefined) await renew(flags)
        else if (flags.add === true) await add(command, seat, flags)
        else await found(seats, flags)
      } catch (error) {
        if (!(error instanceof Error)) throw error
        say(failureText(error))
        process.exitCode = EXIT.failed
      }
    })
}

async function found(seats: readonly Seat[], { dir, days }: InitFlags): Promise<void> {
  const folders = await Folders.found(dir, seats)
  const cluster = seats.map((seat) => `${seat.name}=${peerUrlOf(seat)}`)
  for (const seat of seats) await folders.writeMember(seat, days, cluster, 'new')
  print([
    'Copy the folder of each member to its machine, and start it there:',
    ...seats.map(({ name, host }) => `  musterd --config-file ${folders.pathOf(name)}    # on ${host}`),
    `${folders.pathOf(ADMIN)} has the keys of the CAs and root's token. Keep it secret, and keep a copy. To use it:`,
    `  export MUSTER_CONNECTION=${join(folders.pathOf(ADMIN), CONNECTION_FILE)}`,
  ])
  if (seats.length < 3) say('a cluster needs three members to survive the loss of one')
}

async function renew({ dir, days }: InitFlags): Promise<void> {
  const folders = Folders.open(dir)
  for (const seat of folders.seats) {
    const end = (await folders.writeCertificates(seat, days)).toISOString().slice(0, 10)
    print([`${folders.pathOf(seat.name)} has a new server.pem and peer.pem, valid until ${end}.`])
  }
  print([
    "Copy both files into each member's folder on its machine. Members take them up within seconds, without a restart.",
  ])
}

/** It may be run again after a failure: a member that is listed and has never started is taken for this one. */
async function add(command: Command, seat: Seat, { dir, days }: InitFlags): Promise<void> {
  const folders = Folders.open(dir)
  const [folder, file] = [folders.pathOf(seat.name), join(folders.pathOf(ADMIN), CONNECTION_FILE)]
  if (existsSync(folder))
    throw new RangeError(`${folder} exists, and is left as it is: move it away, or choose another name`)
  // Not the cluster that a variable happens to name: only this one trusts the certificates.
  command.parent?.setOptionValue('connection', command.parent.getOptionValue('connection') ?? file)
  await withClient(command, async (client) => {
    const peerUrl = peerUrlOf(seat)
    const members = await client.members.list()
    const clash = members.find(
      ({ name, peerURLs }) => name === seat.name || (name !== '' && peerURLs.includes(peerUrl)),
    )
    if (clash !== undefined)
      throw new RangeError(
        `the member "${clash.name}" has this name or address. To replace it, first run: muster member remove ${clash.id}`,
      )
    if (!members.some(({ peerURLs }) => peerURLs.includes(peerUrl))) await addOnceSettled(client, peerUrl)
    const others = members.filter(({ peerURLs }) => !peerURLs.includes(peerUrl))
    const cluster = others.flatMap(({ id, name, peerURLs }) => peerURLs.map((url) => `${name || id}=${url}`))
    await folders.writeMember(seat, days, [...cluster, `${seat.name}=${peerUrl}`], 'existing')
    const staying = folders.seats.filter(
      (old) =>
        !isSameName(old, seat) &&
        others.some(({ name, peerURLs }) => name === old.name || peerURLs.includes(peerUrlOf(old))),
    )
    await folders.remember([...staying, seat])
    const connection = readConnection(file)
    await replaceFile(
      file,
      connectionText({ ...connection, endpoints: [...new Set([...connection.endpoints, clientUrlOf(seat)])] }),
    )
    print([
      `The cluster expects ${seat.name}. Copy its folder to ${seat.host}, and start it there:`,
      `  musterd --config-file ${folder}`,
    ])
    return EXIT.done
  })
}

/** A cluster takes no new member for some seconds after one has connected. */
function addOnceSettled(client: ClusterClient, peerUrl: string): Promise<unknown> {
  return retrying({ wait: SETTLE_MS_MAX }, () =>
    client.members.add([peerUrl]).catch((error: unknown) => {
      throw error instanceof ApiError && error.sentence.endsWith('(MUSTER_MEMBERS_UNSETTLED)')
        ? new NotYet(error.sentence)
        : error
    }),
  )
}
