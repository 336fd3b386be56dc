/**
 * The faults that a game day injects. Each fault checks what the operator sees. A long-lasting fault calls `meanwhile` while it is active.
 */

import { X509Certificate } from 'node:crypto'
import { expect } from 'vitest'
import { NEVER_MS } from '../../support/eventually.ts'
import { Fleet, TTL_S } from './fleet.ts'
import { UPGRADES } from './old-site.ts'
import { until } from './site.ts'

const statusShows = (site, pattern) =>
  until(`${pattern} in the status`, async () => expect(await site.muster('status')).toMatch(pattern) ?? true)

/** Until the instances would have expired, by the cluster's own clock. */
async function outlastTtl(site) {
  await until('a write', () => site.root.set('/canary', '', { ttl: TTL_S }))
  await until(
    'a plain key to expire',
    async () => (await site.root.request('GET', '/v2/keys/canary?quorum=true')).status === 404,
  )
  await statusShows(site, /stay listed as unconfirmed/)
}

/** These stop members. */
export const EVENTS = {
  async 'members are replaced'(site, fleet) {
    for (const old of site.members) {
      const next = await site.planMember()
      await site.addMember(next)
      await site.setMembers([...site.members, next])
      await site.startMember(next, ['--initial-cluster-state', 'existing'])
      await fleet.changeArrives()
      const { id } = (await site.root.members.list()).find(({ name }) => name === old.name)
      await site.setMembers(site.members.filter((member) => member !== old))
      await until('a removal', async () =>
        [204, 410].includes((await site.root.request('DELETE', `/v2/members/${id}`)).status),
      )
      await old.child.exited
    }
    await statusShows(site, new RegExp(`leader (${site.members.map(({ name }) => name).join('|')}),`))
    // Until now the SRV records and connection files name only members that are gone.
    await fleet.changeArrives()
    await site.publish()
  },

  async 'a backup is restored'(site, fleet) {
    const backup = site.path(`backup-${fleet.requests}.snap`)
    await site.muster('snapshot', 'save', backup)
    await fleet.restartSidecars()
    await fleet.changeArrives()
    await site.killMembers()
    await statusShows(site, /cannot reach/)
    for (const member of site.members) {
      site.emptyDisk(member)
      await site.muster('snapshot', 'restore', backup, ...site.identityOf(member))
    }
    await site.startMembers()
  },

  async 'agents restart while the cluster is down'(site, fleet) {
    await site.killMembers()
    await statusShows(site, /cannot reach/)
    const [render] = await Promise.all([fleet.restartReaders(), fleet.restartSidecars()])
    await render.untilOutput(/starting from the cache/)
    await site.startMembers()
  },
}

/** Credentials of a cluster that was set up by hand. */
export const BY_HAND = {
  async 'a client certificate is renewed'(site, fleet, meanwhile) {
    const { cert } = await site.writeCertificate(5_000)
    await fleet.restartSidecars()
    await site.writeCertificate()
    await meanwhile()
    await until('the end of the old one', () => Date.now() > Date.parse(new X509Certificate(cert).validTo) + 1000)
    site.breakSidecarConnections()
  },

  async 'a password changes'(site, fleet, meanwhile) {
    const password = `after ${fleet.requests}`
    fleet.isLockedOut = true
    await site.administer('users/agent', { user: 'agent', password })
    await outlastTtl(site)
    await meanwhile()
    site.writePassword(password)
    fleet.isLockedOut = false
  },
}

/** Credentials of a cluster from `muster init`. */
export const BY_INIT = {
  async 'every token is replaced'(site, _fleet, meanwhile) {
    await site.replaceTokens()
    await meanwhile()
  },

  async 'every certificate is renewed'(site, _fleet, meanwhile) {
    await site.renewCertificates()
    site.breakSidecarConnections()
    // The others have to take the new certificate of its peer port, and it theirs.
    await site.members[0].child.end()
    await site.startMember(site.members[0])
    await meanwhile()
  },
}

export const CONDITIONS = {
  async 'the first name server is down'(site, _fleet, meanwhile) {
    for (const server of site.firstNameServers) server.isSilent = true
    await site.killMembers()
    await site.startMembers()
    await until(
      'the metric of MusterNameLookupsSlow',
      async () => (await site.metric(site.members[0], 'muster_slow_host_names')) > 0,
    )
    await meanwhile()
    for (const server of site.firstNameServers) server.isSilent = false
  },

  async 'the disk of a follower hangs'(site, _fleet, meanwhile) {
    const leader = await until('a leader', () => site.root.members.leader())
    const follower = site.members.find(({ name }) => name !== leader.name)
    site.delaySyncs(follower, NEVER_MS)
    await Promise.all([
      site.root.set('/unseen', '', { endpoint: site.members.find(({ name }) => name === leader.name).url }),
      statusShows(site, new RegExp(`member ${follower.name} raises an alarm: [^!]*stale`)),
    ])
    await meanwhile()
    site.delaySyncs(follower, 0)
  },

  async 'syncs take 1.2 s'(site, _fleet, meanwhile) {
    const syncSeconds = () => site.metric(site.members[0], 'etcd_disk_wal_fsync_duration_seconds_sum')
    const before = await syncSeconds()
    for (const member of site.members) site.delaySyncs(member, 1200)
    await Promise.all(site.members.map(({ url }) => site.root.set('/slow', '', { endpoint: url })))
    await until('the metric of MusterDiskSlow', async () => (await syncSeconds()) > before + 1)
    await meanwhile()
    for (const member of site.members) site.delaySyncs(member, 0)
  },

  async 'sidecars cannot reach the cluster'(site, _fleet, meanwhile) {
    site.breakSidecarConnections(true)
    await outlastTtl(site)
    await meanwhile()
    site.breakSidecarConnections(false)
  },
}

const FAULTS = { ...UPGRADES, ...BY_HAND, ...BY_INIT, ...CONDITIONS, ...EVENTS }

/** @param rounds In each, a second fault comes while the first lasts. */
export async function play(site, rounds) {
  await site.open()
  const fleet = new Fleet(site)
  await fleet.open()
  const inflict = async ([name, ...others]) => {
    if (name !== undefined) await FAULTS[name](site, fleet, () => inflict(others))
    await fleet.changeArrives()
  }
  for (const round of rounds) {
    console.log(`${new Date().toISOString()} ${round.join(', and ')}`)
    await inflict(round)
    await fleet.renewing()
    await statusShows(site, /, healthy/)
    expect({ round, failures: fleet.failures.slice(0, 10) }).toEqual({ round, failures: [] })
  }
  fleet.endRequests()
  expect(fleet.requests).toBeGreaterThan(rounds.length)
}
