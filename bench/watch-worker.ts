/**
 * A worker process that runs many streaming watchers and the writer that produces their events. The watchers count events without parsing
 * them, so that the servers are the bottleneck. The worker reports its own CPU time, so that this can be verified.
 *
 * The writer stays at most a few writes ahead of the events received, so that no watcher is dropped for being slow.
 */
import { connect, type Socket } from 'node:net'
import { performance } from 'node:perf_hooks'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { Client } from 'undici'
import { FORM_HEADERS, formOf, randomValue } from './requests.ts'
import type { WatchMessage, WatchSpec } from './watch-spec.ts'

/** A byte that occurs only in the key, and therefore twice in each event: in node and in prevNode. */
const MARKER = '~'
const MARKERS_PER_EVENT = 2
const KEY_PATH = `/v2/keys/bench/fan${MARKER}out`
/** The maximum number of writes whose events have not all arrived yet. */
const WRITES_AHEAD_MAX = 16
const OPEN_MS_MAX = 20_000
/** How long to wait for events after the last write. */
const DRAIN_MS_MAX = 10_000

// `breakdown.ts` uses the process name to distinguish this process from the members.
process.title = 'watchers'
const spec = JSON.parse(process.argv[2] ?? '') as WatchSpec
const { hostname, port } = new URL(spec.url)
const client = new Client(spec.url, { pipelining: 1 })
const errors: string[] = []
const buffer = Buffer.allocUnsafe(256 * 1024)
const markerByte = MARKER.charCodeAt(0)
let markerCount = 0
let openedCount = 0
let isClosing = false
/** Called whenever a watcher receives data. It wakes the writer, which pauses when it is too far ahead. */
let wakeWriter: () => void = ignore

const startSignal = new Promise<void>((resolve) => process.once('message', () => resolve()))
await write()
const sockets = Array.from({ length: spec.watchers }, openWatcher)
await waitUntil(() => openedCount === spec.watchers, OPEN_MS_MAX, 'watchers to open')
await writeFor(spec.warmUpSeconds)
sendToParent({ kind: 'ready' })
await startSignal
const cpu = process.cpuUsage()
const { events, writes, seconds } = await writeFor(spec.seconds)
const { user, system } = process.cpuUsage(cpu)
isClosing = true
for (const socket of sockets) socket.destroy()
await client.destroy()
sendToParent({ kind: 'done', events, writes, seconds, cpuMicros: user + system, errors })
process.disconnect?.()

function ignore(): void {}

/** Opens one watcher as a raw socket that reads into the shared buffer. */
function openWatcher(): Socket {
  let hasHeaders = false
  const socket = connect({
    host: hostname,
    port: Number(port),
    onread: {
      buffer,
      callback: (length) => {
        if (hasHeaders) {
          markerCount += countMarkers(length)
          wakeWriter()
        } else {
          hasHeaders = true
          openedCount += 1
          if (!buffer.toString('latin1', 0, length).startsWith('HTTP/1.1 200')) errors.push('a watcher was refused')
        }
        return true
      },
    },
  })
  socket.write(`GET ${KEY_PATH}?wait=true&stream=true HTTP/1.1\r\nHost: ${hostname}:${port}\r\n\r\n`)
  socket.on('error', () => undefined)
  socket.on('close', () => {
    if (!isClosing) errors.push('a watcher was closed')
  })
  return socket
}

function countMarkers(length: number): number {
  const read = buffer.subarray(0, length)
  let found = 0
  for (let at = read.indexOf(markerByte); at !== -1; at = read.indexOf(markerByte, at + 1)) found += 1
  return found
}

/** Writes for the given time, then waits for the events of all writes. */
async function writeFor(forSeconds: number): Promise<{ events: number; writes: number; seconds: number }> {
  const begin = performance.now()
  const markersBefore = markerCount
  const markersPerWrite = spec.watchers * MARKERS_PER_EVENT
  const outstanding = () => completedWrites * markersPerWrite - (markerCount - markersBefore)
  let completedWrites = 0
  while (performance.now() < begin + forSeconds * 1000 && errors.length === 0) {
    await write()
    completedWrites += 1
    while (outstanding() > WRITES_AHEAD_MAX * markersPerWrite && errors.length === 0) await nextRead()
  }
  await waitUntil(() => outstanding() === 0, DRAIN_MS_MAX, 'events of all writes')
  const events = (markerCount - markersBefore) / MARKERS_PER_EVENT
  return { events, writes: completedWrites, seconds: (performance.now() - begin) / 1000 }
}

function nextRead(): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, 100)
    wakeWriter = () => {
      clearTimeout(timer)
      wakeWriter = ignore
      resolve()
    }
  })
}

async function write(): Promise<void> {
  const body = formOf(randomValue(spec.valueBytes))
  const response = await client.request({ method: 'PUT', path: KEY_PATH, headers: FORM_HEADERS, body })
  await response.body.dump()
  if (response.statusCode >= 300) errors.push(`a write was answered with ${response.statusCode}`)
}

async function waitUntil(condition: () => boolean, withinMs: number, what: string): Promise<void> {
  const deadline = performance.now() + withinMs
  while (!condition()) {
    if (performance.now() > deadline || errors.length > 0) {
      errors.push(`waited too long for ${what}`)
      return
    }
    await sleep(1)
  }
}

function sendToParent(message: WatchMessage): void {
  process.send?.(message)
}
