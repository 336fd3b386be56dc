/** The service discovery benchmarks, which use the requests that real clients send. They are implemented in `discovery/`. */
import { lookUpServices } from '../discovery/lookups.ts'
import { pollService } from '../discovery/polls.ts'
import {
  getInstances,
  getThroughRouter,
  listServices,
  putInstances,
  queryHealth,
  replayReadsOfAllClients,
} from '../discovery/replays.ts'
import type { BenchMetric, DeploymentJob, DeploymentKind } from '../row.ts'

type DiscoveryCase = readonly [
  name: string,
  title: string,
  measure: DeploymentJob['measure'],
  measures: readonly BenchMetric[],
]

const REQUEST_METRICS: readonly BenchMetric[] = [
  { id: 'rate', label: 'operations/s', digits: 0 },
  { id: 'p99Ms', label: 'p99 ms', digits: 2 },
  { id: 'cpuMicros', label: 'CPU us/operation', digits: 1 },
]

/** Jobs that share their servers are consecutive. */
export const discoveryJobs: readonly DeploymentJob[] = [
  ...jobsFor({ api: 'keys', hasTls: false }, [
    ['services', 'list 20 instances', listServices, REQUEST_METRICS],
    ['instance', 'GET as fetch sends it', getInstances, REQUEST_METRICS],
    ['clients', 'GETs and listings of all clients', replayReadsOfAllClients, REQUEST_METRICS],
    ['routed', 'GET through fastify', getThroughRouter, REQUEST_METRICS],
    ['register', 'PUT as fetch sends it', putInstances, REQUEST_METRICS],
    ['poll', '500 polling watchers', pollService, perUnitMetrics('event')],
  ]),
  ...jobsFor({ api: 'keys', hasTls: true }, [
    ['servicesTls', 'list 20 instances, TLS', listServices, REQUEST_METRICS],
    ['instanceTls', 'GET as fetch sends it, TLS', getInstances, REQUEST_METRICS],
    ['registerTls', 'PUT as fetch sends it, TLS', putInstances, REQUEST_METRICS],
    ['pollTls', '500 polling watchers, TLS', pollService, perUnitMetrics('event')],
  ]),
  ...jobsFor({ api: 'catalog', hasTls: false }, [
    ['health', "passing instances (Consul in etcd's place)", queryHealth, REQUEST_METRICS],
    ['dns', "20 addresses by DNS (Consul in etcd's place)", lookUpServices, perUnitMetrics('answer')],
  ]),
  ...jobsFor({ api: 'catalog', hasTls: true }, [
    ['healthTls', "passing instances, TLS (Consul in etcd's place)", queryHealth, REQUEST_METRICS],
  ]),
]

function jobsFor(deployment: DeploymentKind, cases: readonly DiscoveryCase[]): readonly DeploymentJob[] {
  return cases.map(([name, title, measure, metrics]) => ({
    rows: [{ name, title, metrics }],
    deploymentKind: deployment,
    measure,
  }))
}

function perUnitMetrics(unit: string): readonly BenchMetric[] {
  return [
    { id: 'rate', label: `${unit}s/s`, digits: 0 },
    { id: 'cpuMicros', label: `CPU us/${unit}`, digits: 1 },
  ]
}
