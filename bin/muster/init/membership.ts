/** Compares the description with the running cluster. New members are added. One is removed only by `--remove`, never for a missing line. */
import { existsSync } from 'node:fs'
import type { Member } from '../../../src/client/cluster/members.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { errorOf } from '../../../src/client/transport/failures.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { say } from '../cli/exit.ts'
import { NotYet, retrying } from '../cluster/retry.ts'
import { splitAmong } from '../cluster/status-split.ts'
import type { AdminFolder } from './admin-folder.ts'
import { DESCRIPTION_FILE, entryOf } from './description.ts'
import { type Plan, planFolders, revoke } from './folders.ts'
import { advertisedPeerUrl } from './member-options.ts'
import { clientUrlOf, isSameName, peerUrlOf, type Seat, withoutTls } from './seats.ts'

const SETTLE_MS_MAX = 60_000

export interface Run {
  readonly admin: AdminFolder
  readonly client: ClusterClient
  readonly days: number | undefined
}

class SplitCluster extends RangeError {}

/** Works without the cluster too, as before its first start or a restore. */
export async function planUpdate(run: Run): Promise<Plan> {
  const { admin, days } = run
  const members = await membersOf(run).catch((error: unknown) => {
    const isAway = error instanceof SplitCluster || (error instanceof ClientError && error.retriable)
    if (!isAway) throw error
    say(`the folders follow the description alone, and no member is added: ${error.message}`)
  })
  if (members === undefined) return planFolders(admin, { days })
  const { seats } = admin.description
  const stranger = members.find((member) => !seats.some((seat) => isAt(member, seat)))
  if (stranger !== undefined) {
    const name = stranger.name || stranger.id
    throw new RangeError(
      `the member ${name} at ${stranger.peerURLs} is not in ${DESCRIPTION_FILE}: enter it there, or run ${commandLine(['muster', 'init', '--remove', name])}`,
    )
  }
  const gone = goneSeats(admin, members)[0]?.name
  if (gone !== undefined)
    throw new RangeError(
      `${gone} is not a member of the cluster: run muster init --remove ${gone}, or muster init --add ${gone}=HOST to add it`,
    )
  return planWith(
    run,
    members,
    seats.find((seat) => !isListed(seat, members)),
  )
}

/** It may be run again after a failure: a member that is listed and has never started is taken for this one. */
export async function planAddition(run: Run, seat: Seat): Promise<Plan> {
  const { admin } = run
  const members = await membersOf(run)
  const gone = goneSeats(admin, members)
  if (existsSync(admin.folderOf(seat)) && !gone.some(({ name }) => name === seat.name))
    throw new RangeError(`${admin.folderOf(seat)} exists, and is left as it is: move it away, or choose another name`)
  const clash = members.find(
    ({ name, peerURLs }) => name === seat.name || (name !== '' && peerURLs.includes(peerUrlOf(seat))),
  )
  if (clash !== undefined)
    throw new RangeError(
      `the member "${clash.name}" has this name or address. To replace it, first run: muster member remove ${clash.id}`,
    )
  for (const { name } of gone) forget(admin, name)
  admin.edit(['members', seat.name], entryOf(seat))
  return planWith(run, members, isListed(seat, members) ? undefined : seat)
}

export async function planRemoval(run: Run, name: string): Promise<Plan> {
  const { admin, client } = run
  const members = await membersOf(run)
  const seat = [...admin.description.seats, ...admin.record.seats].find((one) => one.name === name)
  const member = members.find((one) => (seat === undefined ? [one.name, one.id].includes(name) : isAt(one, seat)))
  if (seat === undefined && member === undefined)
    throw new RangeError(`there is no member "${name}": see muster member list`)
  if (member !== undefined && members.length === 1) throw new RangeError('the last member cannot be removed')
  forget(admin, member?.name || name)
  const { changes, steps } = await planWith(
    run,
    members.filter((one) => one !== member),
  )
  if (member !== undefined) await onceSettled(() => client.members.remove(member.id))
  return {
    changes,
    steps: [`${name} is removed. The others refuse its certificate once they have their new files.`, ...steps],
  }
}

/** Leaves the members as they are. */
export async function planForPresent(run: Run): Promise<Plan> {
  return planWith(run, await membersOf(run))
}

/** The list of a member that has caught up. */
async function membersOf({ admin, client }: Run): Promise<readonly Member[]> {
  if (admin.record.isPlain === true && !admin.description.isPlain) await demandTls(client, admin.record.seats)
  const [split] = await splitAmong(client, client.endpoints)
  if (split !== undefined) throw new SplitCluster(split)
  const answer = await client.request('GET', '/muster/v1/tokens?user=root', {
    attemptsMax: client.endpoints.length + 2,
  })
  if (answer.status !== 200) throw errorOf({ ...answer, index: 0, reads: true, earlier: undefined })
  admin.note({ isFounded: true })
  return client.members.list({ endpoint: answer.endpoint })
}

/** A member that speaks only TLS could not be reached by one that has no certificate yet. */
async function demandTls(client: ClusterClient, seats: readonly Seat[]): Promise<void> {
  for (const seat of seats) {
    await client.status({ endpoint: clientUrlOf(seat), attemptsMax: 1 }).catch((error: Error) => {
      throw new RangeError(
        `${seat.name} does not answer with TLS (${error.message}): start every member from its folder before you remove "plain"`,
      )
    })
  }
}

/** The cluster is changed last, when it is known that the folders can be made. */
async function planWith({ admin, client, days }: Run, listed: readonly Member[], newcomer?: Seat): Promise<Plan> {
  const { description } = admin
  const peerURLs = newcomer === undefined ? [] : [advertisedPeerUrl(newcomer, description.isPlain)]
  const members = newcomer === undefined ? listed : [...listed, { id: '', name: '', peerURLs, clientURLs: [] }]
  const seats = description.seats.filter((seat) => isListed(seat, members))
  const dropped = admin.record.seats.find(
    (seat) => isListed(seat, listed) && !seats.some(({ name }) => name === seat.name),
  )
  if (dropped !== undefined)
    throw new RangeError(`the member ${dropped.name} is missing in ${DESCRIPTION_FILE}: enter it there again`)
  const cluster = members.flatMap((member) => {
    const name = seats.find((seat) => isAt(member, seat))?.name ?? (member.name || member.id)
    return member.peerURLs.map((url) => `${name}=${url}`)
  })
  const { changes, steps } = await planFolders(admin, {
    days,
    seats,
    clusterToJoin: (seat) => (members.some(({ name }) => name === seat.name) ? undefined : cluster),
    servingUrls: members.flatMap(({ clientURLs }) => clientURLs).filter((url) => url.startsWith('https:')),
  })
  if (newcomer !== undefined) await onceSettled(() => client.members.add(peerURLs))
  const waiting = description.seats.filter((seat) => !seats.includes(seat)).map(({ name }) => name)
  if (waiting.length === 0) return { changes, steps }
  return {
    changes,
    steps: [
      ...steps,
      `Members are added one at a time. When all are healthy, run muster init for ${waiting.join(', ')}.`,
    ],
  }
}

function forget(admin: AdminFolder, name: string): void {
  admin.edit(['members', name], undefined)
  revoke(admin, name)
}

/** Those that have a folder and are described, but are not in the cluster. */
function goneSeats({ description, record }: AdminFolder, members: readonly Member[]): readonly Seat[] {
  return description.seats.filter(
    (seat) => !isListed(seat, members) && record.seats.some((old) => isSameName(old, seat)),
  )
}

function isListed(seat: Seat, members: readonly Member[]): boolean {
  return members.some((member) => isAt(member, seat))
}

/** A member has no name until it has started. */
function isAt({ name, peerURLs }: Member, seat: Seat): boolean {
  return name === '' ? peerURLs.map(withoutTls).includes(withoutTls(peerUrlOf(seat))) : name === seat.name
}

/** A cluster takes no change of members for some seconds after one has connected. */
function onceSettled(change: () => Promise<unknown>): Promise<unknown> {
  return retrying({ wait: SETTLE_MS_MAX }, () =>
    change().catch((error: unknown) => {
      throw error instanceof ApiError && error.sentence.endsWith('(MUSTER_MEMBERS_UNSETTLED)')
        ? new NotYet(error.sentence)
        : error
    }),
  )
}
