/**
 * The messages between the fleet benchmarks and the worker processes that run their agents. `cut` starts a simulated network partition,
 * `mend` heals it, and `report` only requests a reply.
 */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import process from 'node:process'

/** Instances per agent (each of a different service), and instances per service. */
export const INSTANCES_PER_AGENT = 10
export const INSTANCES_PER_SERVICE = 100

export interface FleetSpec {
  readonly endpoints: readonly string[]
  readonly ca: string
  /** The number of instances in the whole fleet. */
  readonly instances: number
  /** `INSTANCES_PER_AGENT` by default. With more, the same fleet has fewer connections. */
  readonly instancesPerAgent?: number
  /** The number of this process's first agent, and a token for each of its agents. */
  readonly first: number
  readonly tokens: readonly string[]
}

/** The write that makes a health change visible to readers. */
export interface HealthChange {
  readonly service: number
  readonly index: number
  readonly sentMs: number
}

/** A worker's reply to every message. The first reply is sent when all agents are running. Health changes start after the second message. */
export interface WorkerReport {
  /** The number of times that a heartbeat found an instance missing. */
  readonly lost: number
  /** The URL of the member that each agent uses. */
  readonly endpoints: readonly string[]
  /** The changes since the previous report. */
  readonly changes: readonly HealthChange[]
}

/** The connections opened and requests sent by real agents since the worker's previous reply. */
export interface AgentTraffic {
  readonly connections: number
  readonly requests: number
}

export async function callWorker<Reply = WorkerReport>(
  worker: ChildProcess,
  message: FleetSpec | 'report' | 'cut' | 'mend',
): Promise<Reply> {
  const abortController = new AbortController()
  const onExit = (): void => abortController.abort(new Error('a process of agents has ended'))
  worker.once('exit', onExit).send(message, (error) => error && onExit())
  const [reply] = await once(worker, 'message', { signal: abortController.signal })
  worker.off('exit', onExit)
  return reply
}

export function serviceOf(instance: number, instances: number): number {
  return instance % (instances / INSTANCES_PER_SERVICE)
}

/** A monotonic clock that is the same in all processes. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}
