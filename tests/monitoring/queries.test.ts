/** Checks that every dashboard and alert query returns data from a real Prometheus that scrapes three real members under load. */
import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { request } from 'undici'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { HOUR_MS, TestAuthority } from '../support/certificates.ts'
import { type Child, NODE, ROOT } from '../support/child.ts'
import { Cluster } from '../support/cluster.ts'
import { MUSTER } from '../support/commands.ts'
import { eventually } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import { MemberProcess, planMembers } from '../support/member-process.ts'
import { scratchDir, startChild } from '../support/scratch.ts'
import { alertSelectors, alerts, EXAMPLE, panelQueries, type Query } from './queries.ts'

/** Queries that have no answer here, and why. */
const EMPTY: readonly { readonly matches: RegExp; readonly reason: string }[] = [
  { matches: /^ALERTS\{/, reason: 'a list of alerts that fire, and none should' },
  { matches: /^muster_alarm\{/, reason: 'there only while data are damaged or differ' },
  { matches: /container_\w+\{/, reason: 'cAdvisor tells these, and it needs containers' },
]

/** A member has these only with an alarm, or while it starts. */
const NOT_WHILE_WELL = ['muster_alarm', 'muster_loading_ratio']
/** Only members of `muster init` have it. production-page.test.ts asks Prometheus for it. */
const OF_FOLDERS = 'muster_ca_in_use'

/** What etcd's own alert rules and dashboard ask for, but for gRPC, which muster does not speak. */
const ASKED_BY_ETCD = [
  'etcd_disk_backend_commit_duration_seconds_bucket',
  'etcd_disk_wal_fsync_duration_seconds_bucket',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_network_peer_received_bytes_total',
  'etcd_network_peer_round_trip_time_seconds_bucket',
  'etcd_network_peer_sent_bytes_total',
  'etcd_network_peer_sent_failures_total',
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_proposals_pending',
  'etcd_server_quota_backend_bytes',
  'process_resident_memory_bytes',
]

/** Members at https metrics URLs, as docs/monitoring.md shows. */
async function startMembers(folder: string): Promise<{ readonly cluster: Cluster; readonly targets: string[] }> {
  const { certFile, keyFile } = await new TestAuthority().writeSide(folder, { validToMs: 90 * 24 * HOUR_MS })
  const targets: string[] = []
  const members: MemberProcess[] = []
  for (const spec of await planMembers(['m1', 'm2', 'm3'], folder)) {
    const target = `127.0.0.1:${await freePort()}`
    targets.push(target)
    const args = ['--listen-metrics-urls', `https://${target}`, '--cert-file', certFile, '--key-file', keyFile]
    members.push(new MemberProcess({ ...spec, args }))
  }
  const cluster = new Cluster(members, folder)
  onTestFinished(() => cluster.end())
  onTestFailed(() => cluster.report())
  await cluster.start()
  await cluster.leader()
  return { cluster, targets }
}

interface ScrapeConfig {
  readonly job_name: string
}

/** Prometheus with the configuration of the example, but for where members are and how often it asks. */
async function startPrometheus(
  folder: string,
  targets: readonly string[],
): Promise<{ readonly url: string; readonly child: Child }> {
  const example = parse(readFileSync(join(EXAMPLE, 'prometheus.yaml'), 'utf8')) as {
    readonly scrape_configs: readonly ScrapeConfig[]
  }
  const config = {
    ...example,
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: [join(EXAMPLE, 'alerts.yaml')],
    scrape_configs: example.scrape_configs
      .filter(({ job_name }) => job_name === 'muster')
      .map((job) => ({
        ...job,
        scheme: 'https',
        tls_config: { ca_file: join(folder, 'ca.pem') },
        static_configs: [{ targets }],
      })),
  }
  const file = join(folder, 'prometheus.yaml')
  await writeFile(file, stringify(config))
  const address = `127.0.0.1:${await freePort()}`
  const child = startChild('prometheus', [
    `--config.file=${file}`,
    `--storage.tsdb.path=${join(folder, 'prometheus')}`,
    `--web.listen-address=${address}`,
  ])
  await child.untilOutput(/Server is ready to receive web requests/)
  return { url: `http://${address}`, child }
}

async function ask<T>(url: string, path: string, query: Readonly<Record<string, string>> = {}): Promise<T> {
  const reply = await request(`${url}/api/v1/${path}?${new URLSearchParams(query)}`)
  const body = (await reply.body.json()) as { readonly status: string; readonly error?: string; readonly data: T }
  if (body.status !== 'success') throw new Error(`${JSON.stringify(query)}: ${body.error}`)
  return body.data
}

/** Whether a query has an answer that is a number. */
async function isAnswered(url: string, { expr }: Query): Promise<boolean> {
  const { result } = await ask<{ readonly result: readonly { readonly value: readonly [number, string] }[] }>(
    url,
    'query',
    { query: expr },
  )
  return result.some(({ value }) => value[1] !== 'NaN')
}

/** A bit of everything that clients do. */
async function work({ client, urls }: Cluster, round: number): Promise<void> {
  for (const url of urls) {
    await client.put(url, `/load/${round % 10}`, { value: round })
    await client.get(url, `/load/${round % 10}`)
    await client.get(url, `/load/${round % 10}`, { quorum: true })
    await client.get(url, '/none')
    await client.delete(url, `/load/${round % 10}`)
  }
}

test('every dashboard query and alert selector returns data from a real Prometheus', async () => {
  const folder = await scratchDir()
  const { cluster, targets } = await startMembers(folder)
  const { client } = cluster
  const [url = ''] = cluster.urls
  await client.put(url, '/services/web/a', { value: '10.0.0.1:80' })
  await client.put(url, '/services/gone', { dir: true })
  const saving = startChild(NODE, [MUSTER, 'snapshot', 'save', join(folder, 'backup.snap'), '--endpoints', url])
  expect((await saving.exited).code).toBe(0)
  const prometheus = await startPrometheus(folder, targets)

  const all = [...panelQueries('10s'), ...alertSelectors()]
  expect(all.length).toBeGreaterThan(50)
  let left = all.filter(({ expr }) => !EMPTY.some(({ matches }) => matches.test(expr)))
  let round = 0
  await eventually(
    'an answer to every query',
    async () => {
      await work(cluster, round++)
      const answered = await Promise.all(left.map((query) => isAnswered(prometheus.url, query)))
      left = left.filter((_, at) => !answered[at])
      if (left.length === 0) return true
      throw new Error(left.map(({ of, expr }) => `${of}: ${expr}`).join('\n'))
    },
    60_000,
  )

  const names = await ask<readonly string[]>(prometheus.url, 'label/__name__/values')
  expect(names).toEqual(expect.arrayContaining(ASKED_BY_ETCD))
  const page = readFileSync(join(ROOT, 'docs', 'monitoring.md'), 'utf8')
  const unknown = [...page.matchAll(/`((?:etcd|muster|nodejs|process)_\w+)`/g)]
    .map(([, name = '']) => name)
    .filter(
      (name) =>
        name !== OF_FOLDERS &&
        !NOT_WHILE_WELL.includes(name) &&
        !names.includes(name) &&
        !names.includes(`${name}_bucket`),
    )
  expect(unknown, 'metrics that the page names and no member has').toEqual([])

  // The others are at least understood.
  for (const { expr } of all) await isAnswered(prometheus.url, { of: '', expr })
  const { groups } = await ask<{
    readonly groups: readonly { readonly rules: readonly { readonly name: string; readonly health: string }[] }[]
  }>(prometheus.url, 'rules')
  const healthy = groups.flatMap(({ rules }) => rules).filter(({ health }) => health === 'ok')
  expect(healthy.map(({ name }) => name)).toEqual(alerts().map(({ alert }) => alert))
})
