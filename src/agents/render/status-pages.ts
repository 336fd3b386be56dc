/** The pages that the render agent serves through `../status-server.ts`. */

import type { StatusMetric, StatusPages } from '../status-server.ts'
import { indentedJson } from '../status-server.ts'
import type { StoreHealth } from '../store-health.ts'
import type { RenderAgent } from './agent.ts'
import type { JobState, TemplateJob } from './template-job.ts'

/** Replacement messages. A command's output may quote the file, and these pages need no login. */
const COMMAND_FAILURES: ReadonlyMap<string, string> = new Map([
  ['MUSTER_RENDER_CHECK', 'check_cmd failed: see the log'],
  ['MUSTER_RENDER_RELOAD', 'the reload failed: see the log'],
])

export function renderPages(agent: RenderAgent, store: StoreHealth): StatusPages {
  return {
    status: () => indentedJson(statusOf(agent, store)),
    health() {
      const isGood = agent.broken.length === 0 && agent.jobs.every(({ state }) => state.error === undefined)
      const isHealthy = isGood && store.state.reachable !== false && !agent.fallback.isInUse
      return { isHealthy, json: `{"health":"${isHealthy}"}\n` }
    },
    metricsPrefix: 'muster_render_',
    metrics: () => [
      ['store_reachable', '1 if the last request to the store was answered.', Number(store.state.reachable === true)],
      ['resyncs_total', 'Times all keys were read again because events were lost (error 401).', agent.resyncs],
      [
        'last_good_in_use',
        '1 while keys from the cache, or keys that the store has lost, are in use.',
        Number(agent.fallback.isInUse),
      ],
      ['broken', 'Template resources that cannot be read.', agent.broken.length],
      ...TEMPLATE_METRICS.map(
        ([name, help, readValue]): StatusMetric => [
          name,
          help,
          agent.jobs.map((job) => [{ template: job.resource.name }, readValue(job)]),
        ],
      ),
    ],
  }
}

/** The body of `/status`. Times are in RFC 3339 format, or null for never. */
function statusOf(agent: RenderAgent, store: StoreHealth): object {
  const { reachable, sinceMs, error } = store.state
  return {
    store: { reachable: reachable ?? null, since: timeOf(sinceMs), error: error ?? null, resyncs: agent.resyncs },
    templates: agent.jobs.map((job) => templateStatusOf(job, agent.seenIndex(job.resource))),
    broken: agent.broken.map(({ name, error }) => ({ name, code: error.code, message: error.message })),
  }
}

function templateStatusOf({ resource, state, pending }: TemplateJob, seenIndex: number | undefined): object {
  return {
    name: resource.name,
    src: resource.src,
    dest: resource.dest,
    lastIndex: state.lastIndex,
    seenIndex: seenIndex ?? null,
    pending,
    lastSuccess: timeOf(state.lastSuccessMs),
    lastError: state.error === undefined ? null : { ...withoutOutput(state.error), at: timeOf(state.lastErrorMs) },
    owesReload: state.isReloadPending,
    renders: state.renders,
    replaced: state.replaced,
    reloads: state.reloads,
    failures: state.failures,
  }
}

function withoutOutput({ code, message }: NonNullable<JobState['error']>): object {
  return { code, message: COMMAND_FAILURES.get(code) ?? message }
}

function timeOf(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString()
}

type TemplateMetric = readonly [name: string, help: string, of: (job: TemplateJob) => number]

const TEMPLATE_METRICS: readonly TemplateMetric[] = [
  ['last_index', 'Store index that the file reflects.', ({ state }) => state.lastIndex],
  [
    'last_success_seconds',
    'When the file was last up to date, in seconds since 1970.',
    ({ state }) => (state.lastSuccessMs ?? 0) / 1000,
  ],
  ['ok', '1 when the last attempt succeeded.', ({ state }) => Number(state.error === undefined)],
  ['pending', '1 while a change has not reached the file.', ({ pending }) => Number(pending)],
  ['renders_total', 'Times the template was evaluated.', ({ state }) => state.renders],
  ['replaced_total', 'Files put in place.', ({ state }) => state.replaced],
  ['reloads_total', 'Reloads that succeeded.', ({ state }) => state.reloads],
  ['failures_total', 'Attempts that failed.', ({ state }) => state.failures],
]
