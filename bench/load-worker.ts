/**
 * A load generator that runs as a separate process, with one closed request loop per undici connection. It is used when wrk is not
 * installed, or when the load is a number of operations instead of a duration. Prints one line of JSON.
 */
import { performance } from 'node:perf_hooks'
import process from 'node:process'
import { Client } from 'undici'
import type { LoadRunResult, LoadSpec } from './load-spec.ts'
import { FORM_HEADERS, formOf, REQUEST_MS_MAX, randomValue } from './requests.ts'
import { latenciesOf } from './statistics.ts'

/** Keys per directory in the nested layout. */
const KEYS_PER_DIRECTORY = 1000

const spec = JSON.parse(process.argv[2] ?? '') as LoadSpec
const { authorization } = spec
const read = {
  method: 'GET',
  headers: authorization === undefined ? {} : { authorization },
  reset: spec.closes ?? false,
}
const write = { ...read, method: 'PUT', headers: { ...read.headers, ...FORM_HEADERS } }
const latenciesMs: number[] = []
let startedCount = 0
let errors = 0

const begin = performance.now()
const end = begin + spec.seconds * 1000
await Promise.all(Array.from({ length: spec.connections }, loop))
const seconds = (performance.now() - begin) / 1000
const result: LoadRunResult = { operations: latenciesMs.length, seconds, ...latenciesOf(latenciesMs), errors }
process.stdout.write(`${JSON.stringify(result)}\n`)

async function loop(): Promise<void> {
  // Benchmark members use self-signed certificates.
  const connect = { rejectUnauthorized: false }
  const client = new Client(spec.url, { headersTimeout: REQUEST_MS_MAX, bodyTimeout: REQUEST_MS_MAX, connect })
  while (hasMoreRequests()) {
    const sent = performance.now()
    try {
      const isWrite = spec.method === 'PUT' || (spec.method === 'mixed' && startedCount % 10 === 0)
      const response = await client.request({ ...(isWrite ? nextWrite() : read), path: pathOf(startedCount++) })
      await response.body.dump()
      if (response.statusCode >= 400) errors += 1
      latenciesMs.push(performance.now() - sent)
    } catch {
      errors += 1
    }
  }
  await client.close()
}

function nextWrite(): typeof write & { readonly body: string } {
  return { ...write, body: spec.form ?? formOf(randomValue(spec.valueBytes)) }
}

function hasMoreRequests(): boolean {
  return spec.operationsMax === undefined ? performance.now() < end : startedCount < spec.operationsMax
}

function pathOf(at: number): string {
  if (spec.keys === 0) return `/v2/keys/bench/${process.pid}-${at}${spec.query}`
  const key = spec.operationsMax === undefined ? Math.floor(Math.random() * spec.keys) : at % spec.keys
  const path = spec.layout === 'flat' ? `bench/${key}` : `bulk/${Math.floor(key / KEYS_PER_DIRECTORY)}/${key}`
  return `/v2/keys/${path}${spec.query}`
}
