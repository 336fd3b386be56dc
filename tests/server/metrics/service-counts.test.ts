/** Tests that registered services are counted as `muster discover` lists them, and that arbitrary keys cannot break the count. */
import { expect, test } from 'vitest'
import { putRole } from '../../../src/auth/records.ts'
import { registratorLayout } from '../../../src/catalog/layouts/services.ts'
import { type InstanceStatus, makeInstance } from '../../../src/catalog/record.ts'
import { DiskUsage } from '../../../src/disk/usage.ts'
import { Metrics } from '../../../src/platform/metrics.ts'
import { MemberCatalog } from '../../../src/server/catalog/member-catalog.ts'
import { registerMetrics } from '../../../src/server/metrics/member-metrics.ts'
import { LISTED_SERVICES_MAX, ServiceCounter } from '../../../src/server/metrics/service-counts.ts'
import type { MemberTls } from '../../../src/server/tls/member-tls.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { scratchDir } from '../../support/scratch.ts'

const PLACE = { prefix: '/services', domain: '', exposedPort: 0 }
const NONE = { passing: 0, warning: 0, critical: 0, draining: 0 }

function countsOf({ store }: FakeMember): ServiceCounter {
  return new ServiceCounter(new MemberCatalog(store, { spareBytes: 2 ** 20, onTruncated: () => {} }), store.auth)
}

function put(member: FakeMember, path: string, value: string): void {
  member.apply({ kind: 'set', path, value, dir: false, ttl: undefined, refresh: false })
}

function register(member: FakeMember, name: string, id: string, status: InstanceStatus = 'passing'): void {
  const instance = makeInstance({ name, id, host: '10.0.0.1', port: 80, ttl: 30, status })
  for (const { path, value } of registratorLayout(instance, PLACE)) put(member, path, value)
}

test('counts instances by service and status, including instances with only an address key', async () => {
  const member = new FakeMember()
  register(member, 'web', 'a')
  register(member, 'web', 'b', 'warning')
  register(member, 'web', 'c', 'critical')
  register(member, 'team/api', 'a', 'draining')
  put(member, '/services/old/host:box:80', '10.0.0.2:80')
  const { listed, up, down } = await countsOf(member).summarize()
  expect([...listed]).toEqual([
    ['web', { ...NONE, passing: 1, warning: 1, critical: 1 }],
    ['old', { ...NONE, passing: 1 }],
    ['team/api', { ...NONE, draining: 1 }],
  ])
  expect([up, down]).toEqual([2, 1])
})

test('a service whose instances are gone is still reported, with zero instances', async () => {
  const member = new FakeMember()
  register(member, 'web', 'a')
  for (const path of ['/services/web/a', '/services/web/_meta/a']) {
    member.apply({ kind: 'delete', path, dir: false, recursive: false })
  }
  const { listed, down } = await countsOf(member).summarize()
  expect([...listed, down]).toEqual([['web', NONE], 1])
})

test('with authentication enabled, names only the services that guests may read, but counts all', async () => {
  const member = new FakeMember()
  register(member, 'open', 'a')
  register(member, 'secret', 'a')
  const role = { role: 'guest', permissions: { kv: { read: ['/services/open*'], write: [] } } }
  member.apply({ kind: 'auth', prevAuthIndex: 0, puts: [putRole(role), { key: 'enabled', value: 'true' }] })
  expect(member.store.auth.enabled).toBe(true)
  const { listed, up } = await countsOf(member).summarize()
  expect([...listed.keys(), up]).toEqual(['open', 2])
})

test('reports services individually only up to a limit, but counts all of them', async () => {
  const member = new FakeMember()
  const count = LISTED_SERVICES_MAX + 500
  for (let at = 0; at < count; at += 1) register(member, `s${at}`, 'a')
  const census = countsOf(member)
  const { listed, up } = await census.summarize()
  expect([listed.size, up, listed.has('s0'), listed.has(`s${count - 1}`)]).toEqual([
    LISTED_SERVICES_MAX,
    count,
    true,
    false,
  ])
  // Whoever asks again soon gets the same.
  expect((await census.summarize()).listed).toBe(listed)
})

test('exports version, disk, history, watcher and service metrics, even with malformed service keys', async () => {
  const member = new FakeMember()
  register(member, 'web', 'a')
  // As a record this would be too long to be one.
  put(member, `/services/odd/${'\u0001'.repeat(20_000)}`, '10.0.0.2:80')
  put(member, '/services/odd/"\n', 'nonsense')
  const metrics = new Metrics({ collectProcessMetrics: false })
  const tls = {
    client: { expiry: { expiresMs: 5000, warnFromMs: 4000 }, memberFolderCas: [] },
    peer: undefined,
    close: () => {},
  } as unknown as MemberTls
  const directory = await scratchDir()
  const data = new DiskUsage(directory)
  registerMetrics(metrics, {
    ...{ clusterId: 'c', version: '1.2.3', store: member.store, directory, diskUsage: data, tls },
    ...{ space: { databaseBytesMax: 1e9, stage: 'low' }, clusterTime: { aheadMs: -3_600_000 } },
    ...{ freshness: { ageMs: 0 }, massExpiry: { totals: { overdue: 0, unconfirmed: 0, services: 0 } } },
    catalog: new MemberCatalog(member.store, { spareBytes: 2 ** 20, onTruncated: () => {} }),
    memory: { memoryBytes: 2e9, limitBytes: 5e8, stage: 'full' },
  })
  const text = await eventually('the size of the disk', async () => {
    const now = await metrics.text()
    return /^muster_disk_free_bytes \d/m.test(now) && /^etcd_server_quota_backend_bytes \d/m.test(now) && now
  })
  const lines = text.split('\n')
  for (const line of [
    'muster_build_info{version="1.2.3"} 1',
    'muster_certificate_expiry_timestamp_seconds{side="client"} 5',
    'etcd_server_quota_backend_bytes 1000000000',
    'muster_space_stage 1',
    'muster_memory_limit_bytes 2000000000',
    `muster_store_memory_bytes ${member.store.tree.bytes}`,
    'muster_store_memory_limit_bytes 500000000',
    'muster_memory_stage 2',
    'muster_clock_difference_seconds -3600',
    'muster_history_events 4',
    'muster_history_first_index 1',
    'muster_watchers_catching_up 0',
    'muster_service_instances{service="web",status="passing"} 1',
    'muster_service_instances{service="odd",status="passing"} 0',
    'muster_services{state="up"} 1',
    'muster_services_unlisted 0',
    'muster_services{state="down"} 1',
  ]) {
    expect(lines).toContain(line)
  }
  expect(text).not.toContain('side="peer"')
})
