/** Tests a member's metrics in the Prometheus text format. */

import { describe, expect, test, vi } from 'vitest'
import { PeerCounters } from '../../src/peer/counters.ts'
import { Metrics, RequestMeter } from '../../src/platform/metrics.ts'
import { timedDisk } from '../../src/server/metrics/timed-disk.ts'
import { loadOrFound } from '../disk/disk-rig.ts'
import { startHttp } from '../support/http-member.ts'
import { MemoryFiles } from '../support/memory-files.ts'

describe('requests', () => {
  test('are counted by method, code and duration', async () => {
    const meter = new RequestMeter()
    meter.recordSuccess('GET', 0.4)
    meter.recordSuccess('GET', 3)
    meter.recordSuccess('GET', 5000)
    meter.recordFailure('GET', 404)
    meter.recordFailure('PUT', 412)
    meter.watches.inc()
    const text = await meter.registry.metrics()
    for (const line of [
      'etcd_http_received_total{method="GET"} 4',
      'etcd_http_received_total{method="PUT"} 1',
      'etcd_http_failed_total{method="GET",code="404"} 1',
      'etcd_http_successful_duration_seconds_bucket{le="0.0005",method="GET"} 1',
      'etcd_http_successful_duration_seconds_bucket{le="0.002",method="GET"} 1',
      'etcd_http_successful_duration_seconds_bucket{le="0.004",method="GET"} 2',
      'etcd_http_successful_duration_seconds_bucket{le="2.048",method="GET"} 2',
      'etcd_http_successful_duration_seconds_bucket{le="+Inf",method="GET"} 3',
      'etcd_http_successful_duration_seconds_count{method="GET"} 3',
      'etcd_debugging_store_watch_requests_total 1',
    ]) {
      expect(text.split('\n')).toContain(line)
    }
    expect(text).toMatch(/_sum\{method="GET"\} 5\.0034/)
  })
})

test('records the duration of successful synced disk writes only', async () => {
  const metrics = new Metrics()
  const real = await new MemoryFiles().open()
  await loadOrFound(real)
  const disk = timedDisk(real, (ms) => metrics.observeSync(ms + 5))
  const inTerm = (term: number) => ({ metadata: { hardState: { term, vote: undefined, commitIndex: 0 } } })
  const write = vi.spyOn(real, 'write')
  await disk.write(inTerm(2), true)
  await disk.write(inTerm(3), false)
  write.mockRejectedValueOnce(new Error('full'))
  await expect(disk.write(inTerm(4), true)).rejects.toThrow('full')
  expect(write.mock.calls.map(([, sync]) => sync)).toEqual([true, false, true])
  expect(disk.metadata.hardState?.term).toBe(3)
  await real.close()
  const lines = (await metrics.text()).split('\n')
  expect(lines).toContain('etcd_disk_wal_fsync_duration_seconds_count 1')
  expect(lines).toContain('etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} 0')
  expect(lines).toContain('etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"} 1')
  expect(lines).toContain('etcd_disk_backend_commit_duration_seconds_count 1')
})

test('reads registered gauges and counters at scrape time', async () => {
  const metrics = new Metrics()
  let value = 1
  metrics.gauge('a_gauge', 'A gauge.', () => value)
  metrics.counter('a_total', 'A count.', () => value)
  value = 7
  expect(await metrics.text()).toMatch(/\na_gauge 7\n[\s\S]*\na_total 7\n/)
  expect(await metrics.text()).toContain('\na_total 7\n')
  expect(await metrics.text()).toContain('process_cpu_seconds_total')
})

test("the server exports request counts and the member's Raft, store and peer metrics", async () => {
  const metrics = new Metrics()
  const http = await startHttp({ metrics })
  const { roundTrips } = new PeerCounters()
  roundTrips.observe({ To: '2b' }, 0.0003)
  metrics.registerHistogram(roundTrips)
  http.member.peers = [{ id: '2b', active: true, sentBytes: 5, receivedBytes: 6, droppedMessages: 7 }]
  try {
    await http.ask('PUT', '/v2/keys/k', 'value=x')
    await http.ask('GET', '/v2/keys/k')
    await http.ask('GET', '/v2/keys/k?quorum=true')
    await http.ask('GET', '/v2/keys/none')
    await http.ask('GET', '/v2/keys/k?wait=true&waitIndex=1')
    http.member.refusal = 'MUSTER_TIMEOUT'
    await http.ask('DELETE', '/v2/keys/k')
    const lines = (await metrics.text()).split('\n')
    for (const line of [
      'etcd_http_received_total{method="PUT"} 1',
      'etcd_http_received_total{method="GET"} 2',
      'etcd_http_received_total{method="QGET"} 1',
      'etcd_http_failed_total{method="GET",code="404"} 1',
      'etcd_debugging_store_watch_requests_total 1',
      'etcd_server_has_leader 1',
      'etcd_server_is_leader 1',
      'etcd_server_proposals_applied_total 4',
      'etcd_server_proposals_pending 0',
      'etcd_debugging_store_writes_total{action="set"} 1',
      'etcd_debugging_store_reads_total{action="get"} 2',
      'muster_store_index 2',
      'etcd_server_proposals_failed_total 1',
      'etcd_server_leader_changes_seen_total 1',
      `etcd_server_id{server_id="${http.member.memberId}"} 1`,
      'etcd_server_version{server_version="2.3.8"} 1',
      'etcd_cluster_version{cluster_version="2.3"} 1',
      'etcd_network_peer_sent_bytes_total{To="2b"} 5',
      'etcd_network_peer_received_bytes_total{From="2b"} 6',
      'etcd_network_peer_sent_failures_total{To="2b"} 7',
      'etcd_network_peer_round_trip_time_seconds_bucket{le="0.0002",To="2b"} 0',
      'etcd_network_peer_round_trip_time_seconds_bucket{le="0.0004",To="2b"} 1',
      'etcd_network_peer_round_trip_time_seconds_count{To="2b"} 1',
      `etcd_network_active_peers{Local="${http.member.memberId}",Remote="2b"} 1`,
    ]) {
      expect(lines).toContain(line)
    }
  } finally {
    await http.close()
  }
})

test('counts reads and writes including failed ones, and sums the duration of successful ones', () => {
  const { requests } = new Metrics({ collectProcessMetrics: false })
  expect(requests.counts()).toEqual({ reads: 0, writes: 0, successes: 0, totalLatencyMs: 0 })
  for (const method of ['GET', 'QGET', 'HEAD', 'PUT', 'POST', 'DELETE']) requests.recordSuccess(method, 2)
  requests.recordFailure('GET', 404)
  requests.recordFailure('PUT', 412)
  expect(requests.counts()).toEqual({ reads: 4, writes: 4, successes: 6, totalLatencyMs: 12 })
})
