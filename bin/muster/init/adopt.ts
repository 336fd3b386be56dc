/**
 * `muster init --adopt`: writes `admin/cluster.yaml` for a running cluster that has no TLS, as the first step of securing it. The file gets
 * `plain: true`, so the members keep serving plain HTTP for now. `isFounded` records that the cluster is already bootstrapped.
 */

import type { Member } from '../../../src/client/cluster/members.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { parseEndpoint } from '../../../src/server/config/urls.ts'
import { postAccess, requestJson } from '../users/access-api.ts'
import { AdminFolder } from './admin-folder.ts'
import { withErrorContext } from './cluster-description.ts'
import { appendSpec, type MemberSpec, parseHost } from './member-spec.ts'

export async function adoptCluster(client: ClusterClient, directory: string): Promise<AdminFolder> {
  let specs: readonly MemberSpec[] = []
  for (const member of (await client.members.list()).toSorted((a, b) => a.name.localeCompare(b.name)))
    specs = withErrorContext(`cannot adopt the member ${member.name || member.id}`, () =>
      appendSpec(specs, specOf(member)),
    )
  const adminFolder = await AdminFolder.create(directory, specs, () => createRootToken(client))
  adminFolder.editDescription(['plain'], 'true')
  adminFolder.updateRecord({ isFounded: true })
  return adminFolder
}

function specOf({ name, clientURLs, peerURLs }: Member): MemberSpec {
  if ([...clientURLs, ...peerURLs].some((url) => url.startsWith('https:')))
    throw new RangeError('it has TLS already. Keep its certificates, and see docs/tls.md and docs/users.md')
  const [client, peer] = [clientURLs, peerURLs].map((urls) => {
    const endpoints = urls.map(parseEndpoint)
    return endpoints.find(({ host }) => !/^(localhost$|127\.|::1$)/.test(host)) ?? endpoints[0]
  })
  if (client === undefined || peer === undefined) throw new RangeError('it has never run. Start it, or remove it')
  return {
    name,
    host: parseHost(client.host),
    clientPort: client.port,
    peerHost: parseHost(peer.host),
    peerPort: peer.port,
  }
}

async function createRootToken(client: ClusterClient): Promise<string> {
  const add = () => requestJson<{ token: string }>(client, 'POST', 'tokens', { user: 'root', note: 'initial token' })
  const { token } = await add().catch(async (error: unknown) => {
    if (!(error instanceof ApiError) || error.status !== 404) throw error
    await postAccess(client, { users: [{ user: 'root', roles: ['root'] }], roles: [] })
    return add()
  })
  return token
}
