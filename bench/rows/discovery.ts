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
import { ratioGoal } from './requests.ts'

type DiscoveryCase = readonly [
  name: string,
  title: string,
  measure: DeploymentJob['measure'],
  measures: readonly BenchMetric[],
]

/** Jobs that share their servers are consecutive. */
export const discoveryJobs: readonly DeploymentJob[] = [
  ...jobsFor({ api: 'keys', hasTls: false }, [
    ['services', 'list 20 instances', listServices, requestMetrics(2.5, 1)],
    ['instance', 'GET as fetch sends it', getInstances, requestMetrics(1.5)],
    ['clients', 'GETs and listings of all clients', replayReadsOfAllClients, requestMetrics()],
    ['routed', 'GET through fastify', getThroughRouter, requestMetrics()],
    ['register', 'PUT as fetch sends it', putInstances, requestMetrics(1.3)],
    ['poll', '500 polling watchers', pollService, perUnitMetrics('event', 0.8)],
  ]),
  ...jobsFor({ api: 'keys', hasTls: true }, [
    ['servicesTls', 'list 20 instances, TLS', listServices, requestMetrics(2, 1)],
    ['instanceTls', 'GET as fetch sends it, TLS', getInstances, requestMetrics(1.2)],
    ['registerTls', 'PUT as fetch sends it, TLS', putInstances, requestMetrics(1.2)],
    ['pollTls', '500 polling watchers, TLS', pollService, perUnitMetrics('event', 1)],
  ]),
  ...jobsFor({ api: 'catalog', hasTls: false }, [
    ['health', "passing instances (Consul in etcd's place)", queryHealth, requestMetrics(3)],
    ['dns', "20 addresses by DNS (Consul in etcd's place)", lookUpServices, perUnitMetrics('answer')],
  ]),
  ...jobsFor({ api: 'catalog', hasTls: true }, [
    ['healthTls', "passing instances, TLS (Consul in etcd's place)", queryHealth, requestMetrics()],
  ]),
]

function jobsFor(deployment: DeploymentKind, cases: readonly DiscoveryCase[]): readonly DeploymentJob[] {
  return cases.map(([name, title, measure, metrics]) => ({
    rows: [{ name, title, metrics }],
    deploymentKind: deployment,
    measure,
  }))
}

function requestMetrics(rateGoal?: number, p99Goal?: number): readonly BenchMetric[] {
  return [
    { id: 'rate', label: 'operations/s', digits: 0, ...ratioGoal(rateGoal, 'min') },
    { id: 'p99Ms', label: 'p99 ms', digits: 2, ...ratioGoal(p99Goal, 'max') },
    { id: 'cpuMicros', label: 'CPU us/operation', digits: 1 },
  ]
}

function perUnitMetrics(unit: string, cpuGoal?: number): readonly BenchMetric[] {
  return [
    { id: 'rate', label: `${unit}s/s`, digits: 0 },
    { id: 'cpuMicros', label: `CPU us/${unit}`, digits: 1, ...ratioGoal(cpuGoal, 'max') },
  ]
}
