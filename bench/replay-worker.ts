/** Sends prepared requests, like wrk/replay.lua, when wrk is not installed. Prints one line of JSON. */
import { readFileSync } from 'node:fs'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { RawConnection } from './clients/connection.ts'
import type { ReplayLoadResult, ReplaySpec } from './load-spec.ts'
import { latenciesOf } from './statistics.ts'

const [specText = '', ...files] = process.argv.slice(2)
const spec = JSON.parse(specText) as ReplaySpec
const groups = files.map((file) => ({ requests: readFileSync(file, 'utf8').split('\0'), sent: 0 }))
const latenciesMs: number[] = []
let errors = 0
let bytes = 0

const begin = performance.now() + Math.max(0, spec.fromMs - Date.now())
const connectionsPerGroup = Math.floor(spec.connections / groups.length)
await Promise.all(
  groups.flatMap((group) => Array.from({ length: connectionsPerGroup }, () => loop(group).catch(() => errors++))),
)
const seconds = (performance.now() - begin) / 1000
const result: ReplayLoadResult = { operations: latenciesMs.length, seconds, ...latenciesOf(latenciesMs), errors, bytes }
process.stdout.write(`${JSON.stringify(result)}\n`)

async function loop(group: (typeof groups)[number]): Promise<void> {
  using connection = new RawConnection(spec.url)
  await sleep(Math.max(0, begin - performance.now()))
  while (performance.now() < begin + spec.seconds * 1000) {
    const sentMs = performance.now()
    const response = await connection.send(group.requests[group.sent++ % group.requests.length] as string)
    latenciesMs.push(performance.now() - sentMs)
    bytes += response.bytes
    if (response.status >= 400) errors += 1
  }
}
