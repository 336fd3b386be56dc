/** What discovery clients do all day, with the requests that they really send. The work itself is in `discovery/`. */
import { lookUpServices } from '../discovery/lookups.ts'
import { pollService } from '../discovery/polls.ts'
import { askHealth, getInstances, getRouted, listServices, putInstances, readAsAll } from '../discovery/replays.ts'
import type { Measure, SiteJob, SiteKind } from '../row.ts'
import { goal } from './requests.ts'

type Work = readonly [name: string, title: string, measure: SiteJob['measure'], measures: readonly Measure[]]

/** Those that share their servers follow each other. */
export const discoveryJobs: readonly SiteJob[] = [
  ...jobsAt({ api: 'keys', hasTls: false }, [
    ['services', 'list 20 instances', listServices, ofRequests(2.5, 1)],
    ['instance', 'GET as fetch sends it', getInstances, ofRequests(1.5)],
    ['clients', 'GETs and listings of all clients', readAsAll, ofRequests()],
    ['routed', 'GET through fastify', getRouted, ofRequests()],
    ['register', 'PUT as fetch sends it', putInstances, ofRequests(1.3)],
    ['poll', '500 polling watchers', pollService, ofEach('event', 0.8)],
  ]),
  ...jobsAt({ api: 'keys', hasTls: true }, [
    ['servicesTls', 'list 20 instances, TLS', listServices, ofRequests(2, 1)],
    ['instanceTls', 'GET as fetch sends it, TLS', getInstances, ofRequests(1.2)],
    ['registerTls', 'PUT as fetch sends it, TLS', putInstances, ofRequests(1.2)],
    ['pollTls', '500 polling watchers, TLS', pollService, ofEach('event', 1)],
  ]),
  ...jobsAt({ api: 'catalog', hasTls: false }, [
    ['health', "passing instances (Consul in etcd's place)", askHealth, ofRequests(3)],
    ['dns', "20 addresses by DNS (Consul in etcd's place)", lookUpServices, ofEach('answer')],
  ]),
  ...jobsAt({ api: 'catalog', hasTls: true }, [
    ['healthTls', "passing instances, TLS (Consul in etcd's place)", askHealth, ofRequests()],
  ]),
]

function jobsAt(site: SiteKind, works: readonly Work[]): readonly SiteJob[] {
  return works.map(([name, title, measure, measures]) => ({ rows: [{ name, title, measures }], site, measure }))
}

function ofRequests(rateGoal?: number, p99Goal?: number): readonly Measure[] {
  return [
    { id: 'rate', label: 'operations/s', digits: 0, ...goal(rateGoal, 'min') },
    { id: 'p99Ms', label: 'p99 ms', digits: 2, ...goal(p99Goal, 'max') },
    { id: 'cpuMicros', label: 'CPU us/operation', digits: 1 },
  ]
}

function ofEach(unit: string, cpuGoal?: number): readonly Measure[] {
  return [
    { id: 'rate', label: `${unit}s/s`, digits: 0 },
    { id: 'cpuMicros', label: `CPU us/${unit}`, digits: 1, ...goal(cpuGoal, 'max') },
  ]
}
