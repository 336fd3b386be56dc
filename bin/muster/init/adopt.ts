/** `muster init --adopt`: describes a cluster that runs without TLS, as the first step of securing it. */

import type { Member } from '../../../src/client/cluster/members.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { parseEndpoint } from '../../../src/server/config/urls.ts'
import { ask, askForAccess } from '../users/access-api.ts'
import { AdminFolder } from './admin-folder.ts'
import { within } from './description.ts'
import { hostOf, type Seat, withSeat } from './seats.ts'

export async function adopt(client: ClusterClient, directory: string): Promise<AdminFolder> {
  let seats: readonly Seat[] = []
  for (const member of (await client.members.list()).toSorted((a, b) => a.name.localeCompare(b.name)))
    seats = within(`cannot adopt the member ${member.name || member.id}`, () => withSeat(seats, seatOf(member)))
  const admin = await AdminFolder.create(directory, seats, () => rootToken(client))
  admin.edit(['plain'], 'true')
  admin.note({ isFounded: true })
  return admin
}

function seatOf({ name, clientURLs, peerURLs }: Member): Seat {
  if ([...clientURLs, ...peerURLs].some((url) => url.startsWith('https:')))
    throw new RangeError('it has TLS already. Keep its certificates, and see docs/tls.md and docs/users.md')
  const [client, peer] = [clientURLs, peerURLs].map((urls) => {
    const endpoints = urls.map(parseEndpoint)
    return endpoints.find(({ host }) => !/^(localhost$|127\.|::1$)/.test(host)) ?? endpoints[0]
  })
  if (client === undefined || peer === undefined) throw new RangeError('it has never run. Start it, or remove it')
  return { name, host: hostOf(client.host), clientPort: client.port, peerHost: hostOf(peer.host), peerPort: peer.port }
}

async function rootToken(client: ClusterClient): Promise<string> {
  const add = () => ask<{ token: string }>(client, 'POST', 'tokens', { user: 'root', note: 'initial token' })
  const { token } = await add().catch(async (error: unknown) => {
    if (!(error instanceof ApiError) || error.status !== 404) throw error
    await askForAccess(client, { users: [{ user: 'root', roles: ['root'] }], roles: [] })
    return add()
  })
  return token
}
