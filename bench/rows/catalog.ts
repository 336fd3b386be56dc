/**
 * How soon a blocking query of Consul's API is answered, with 100,000 instances in 1,000 services and 1,000 queries waiting at a follower.
 *
 * The time runs from sending a write to the leader until the answer has arrived completely. First each query waits for a service of its own, and
 * one is woken. Then all wait for the same service of 100 instances, and the time runs until the last one has its answer.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { Pool } from 'undici'
import { makeInstance, renderRecord } from '../../src/catalog/record.ts'
import { MusterClient } from '../../src/entry/client.ts'
import type { Job, JobContext, Sample } from '../row.ts'
import { median } from '../statistics.ts'

const PER_SERVICE = 100
/** Instances of one transaction. */
const BATCH = 2_000
const CHANGES = { one: 21, all: 5 } as const
/** For queries to reach the member and wait there. Milliseconds. */
const ARRIVE_MS = 500

export const catalogJob: Job = {
  rows: [
    {
      name: 'catalog',
      title: "blocking queries of Consul's catalog",
      measures: [
        { id: 'firstMs', label: 'the first question ms', digits: 0 },
        { id: 'oneMs', label: 'one is woken, median ms', digits: 1, goal: { of: 'value', bound: 'max', limit: 100 } },
        {
          id: 'oneWorstMs',
          label: 'one is woken, worst ms',
          digits: 1,
          goal: { of: 'value', bound: 'max', limit: 100 },
        },
        { id: 'allMs', label: 'all are woken, the last ms', digits: 0 },
      ],
    },
  ],
  ownCluster: true,
  isOursOnly: true,
  run: async (context) => [await run(context)],
}

async function run({ cluster, effort }: JobContext): Promise<Sample> {
  const leader = await cluster.leader()
  const follower = (await cluster.followers())[0] ?? leader
  await using writer = new MusterClient({ endpoints: [leader.clientUrl], timeoutMs: 30_000 })
  for (let made = 0; made < effort.bulkKeys; made += BATCH) await writer.txn({ changes: batchFrom(made) })
  const pool = new Pool(follower.clientUrl)
  const ask = async (service: number, index: number): Promise<number> => {
    const path = `/v1/health/service/s${service}?index=${index}`
    const { statusCode, headers, body } = await pool.request({ method: 'GET', path })
    for await (const _ of body);
    if (statusCode !== 200) throw new Error(`${path} answered ${statusCode}`)
    return Number(headers['x-consul-index'])
  }
  let port = 1_000
  const timed = async (service: number, answers: Promise<unknown>): Promise<number> => {
    const fromMs = performance.now()
    await writer.set(`/services/s${service}/i${service * PER_SERVICE}`, `10.0.0.1:${++port}`)
    await answers
    return performance.now() - fromMs
  }
  const indexNow = async (): Promise<number> => (await writer.get('/services/s0/i0')).index
  try {
    const fromMs = performance.now()
    await ask(0, 0)
    const firstMs = performance.now() - fromMs

    const services = Math.floor(effort.bulkKeys / PER_SERVICE)
    const all: number[] = []
    for (let round = 0; round < CHANGES.all; round += 1) {
      const index = await indexNow()
      const answers = Promise.all(Array.from({ length: services }, () => ask(0, index)))
      await sleep(ARRIVE_MS)
      all.push(await timed(0, answers))
    }

    const index = await indexNow()
    const waiting = Array.from({ length: services }, (_, service) => ask(service, index))
    // Most of them end with the pool.
    void Promise.allSettled(waiting)
    await sleep(ARRIVE_MS)
    const one: number[] = []
    for (const [service, answer] of waiting.slice(0, CHANGES.one).entries()) one.push(await timed(service, answer))
    const values = { firstMs, oneMs: median(one), oneWorstMs: Math.max(...one), allMs: median(all) }
    return { row: 'catalog', values, errors: [] }
  } finally {
    await pool.destroy()
  }
}

function batchFrom(first: number) {
  return Array.from({ length: BATCH }, (_, step) => {
    const at = first + step
    const [name, id, host] = [
      `s${Math.floor(at / PER_SERVICE)}`,
      `i${at}`,
      `10.${at >> 16}.${(at >> 8) & 255}.${at & 255}`,
    ]
    const record = renderRecord(makeInstance({ name, id, host, port: 80, ttl: 30, tags: ['v2', 'eu'] }))
    return [
      { action: 'set', key: `/services/${name}/_meta/${id}`, value: record },
      { action: 'set', key: `/services/${name}/${id}`, value: `${host}:80` },
    ] as const
  }).flat()
}
