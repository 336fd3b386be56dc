/**
 * Measures the latency of Consul blocking queries, with 100,000 instances in 1,000 services and 1,000 queries waiting at a follower.
 *
 * The time runs from sending a write to the leader until the response has fully arrived. In one case, all queries wait for the same service
 * of 100 instances, and the time runs until the last response. In the other, each query waits for a different service, and one of them is
 * woken.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { Pool } from 'undici'
import { makeInstance, renderRecord } from '../../src/catalog/record.ts'
import { MusterClient } from '../../src/entry/client.ts'
import type { BenchSample, Job, JobContext } from '../row.ts'
import { median } from '../statistics.ts'

const INSTANCES_PER_SERVICE = 100
/** Instances per transaction. */
const BATCH_SIZE = 2_000
const CHANGE_COUNTS = { wakeOne: 21, wakeAll: 5 } as const
/** Time for the queries to reach the member and block there. */
const QUERY_ARRIVAL_MS = 500

export const catalogJob: Job = {
  rows: [
    {
      name: 'catalog',
      title: "blocking queries of Consul's catalog",
      metrics: [
        { id: 'firstMs', label: 'the first question ms', digits: 0 },
        { id: 'oneMs', label: 'one is woken, median ms', digits: 1 },
        {
          id: 'oneWorstMs',
          label: 'one is woken, worst ms',
          digits: 1,
        },
        { id: 'allMs', label: 'all are woken, the last ms', digits: 0 },
      ],
    },
  ],
  needsOwnCluster: true,
  isThisCheckoutOnly: true,
  run: async (context) => [await run(context)],
}

async function run({ cluster, workload }: JobContext): Promise<BenchSample> {
  const leader = await cluster.leader()
  const follower = (await cluster.followers())[0] ?? leader
  await using writer = new MusterClient({ endpoints: [leader.clientUrl], timeoutMs: 30_000 })
  for (let written = 0; written < workload.bulkKeys; written += BATCH_SIZE)
    await writer.txn({ changes: batchFrom(written) })
  const pool = new Pool(follower.clientUrl)
  const blockingQuery = async (service: number, index: number): Promise<number> => {
    const path = `/v1/health/service/s${service}?index=${index}`
    const { statusCode, headers, body } = await pool.request({ method: 'GET', path })
    for await (const _ of body);
    if (statusCode !== 200) throw new Error(`${path} answered ${statusCode}`)
    return Number(headers['x-consul-index'])
  }
  let port = 1_000
  const timeChange = async (service: number, responses: Promise<unknown>): Promise<number> => {
    const fromMs = performance.now()
    await writer.set(`/services/s${service}/i${service * INSTANCES_PER_SERVICE}`, `10.0.0.1:${++port}`)
    await responses
    return performance.now() - fromMs
  }
  const currentIndex = async (): Promise<number> => (await writer.get('/services/s0/i0')).index
  try {
    const fromMs = performance.now()
    await blockingQuery(0, 0)
    const firstMs = performance.now() - fromMs

    const services = Math.floor(workload.bulkKeys / INSTANCES_PER_SERVICE)
    const wakeAllMs: number[] = []
    for (let round = 0; round < CHANGE_COUNTS.wakeAll; round += 1) {
      const index = await currentIndex()
      const responses = Promise.all(Array.from({ length: services }, () => blockingQuery(0, index)))
      await sleep(QUERY_ARRIVAL_MS)
      wakeAllMs.push(await timeChange(0, responses))
    }

    const index = await currentIndex()
    const waiting = Array.from({ length: services }, (_, service) => blockingQuery(service, index))
    // Most of these queries fail when the pool is destroyed.
    void Promise.allSettled(waiting)
    await sleep(QUERY_ARRIVAL_MS)
    const wakeOneMs: number[] = []
    for (const [service, response] of waiting.slice(0, CHANGE_COUNTS.wakeOne).entries())
      wakeOneMs.push(await timeChange(service, response))
    const values = { firstMs, oneMs: median(wakeOneMs), oneWorstMs: Math.max(...wakeOneMs), allMs: median(wakeAllMs) }
    return { row: 'catalog', values, errors: [] }
  } finally {
    await pool.destroy()
  }
}

function batchFrom(first: number) {
  return Array.from({ length: BATCH_SIZE }, (_, step) => {
    const at = first + step
    const name = `s${Math.floor(at / INSTANCES_PER_SERVICE)}`
    const id = `i${at}`
    const host = `10.${at >> 16}.${(at >> 8) & 255}.${at & 255}`
    const record = renderRecord(makeInstance({ name, id, host, port: 80, ttl: 30, tags: ['v2', 'eu'] }))
    return [
      { action: 'set', key: `/services/${name}/_meta/${id}`, value: record },
      { action: 'set', key: `/services/${name}/${id}`, value: `${host}:80` },
    ] as const
  }).flat()
}
