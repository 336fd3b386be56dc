/** What the rows of fleets and the processes that hold their agents say to each other. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import process from 'node:process'

/** Instances of an agent, each of another service, and of a service. */
export const PER_AGENT = 10
export const PER_SERVICE = 100

export interface FleetSpec {
  readonly endpoints: readonly string[]
  readonly ca: string
  /** Of the whole fleet. */
  readonly instances: number
  /** The number of this process's first agent, and a token for each of its agents. */
  readonly first: number
  readonly tokens: readonly string[]
}

/** The write that shows a change to readers. */
export interface Change {
  readonly service: number
  readonly index: number
  readonly sentMs: number
}

/** The answer to every message. The first comes when all agents run, and changes begin with the second message. */
export interface Report {
  /** Heartbeats that missed an instance. */
  readonly lost: number
  /** The member of each agent. */
  readonly endpoints: readonly string[]
  /** Since the last report. */
  readonly changes: readonly Change[]
}

/** What real agents have opened and sent since their last answer. */
export interface Traffic {
  readonly connections: number
  readonly requests: number
}

export async function ask<Answer = Report>(
  worker: ChildProcess,
  message: FleetSpec | 'report' | 'cut' | 'mend',
): Promise<Answer> {
  const ended = new AbortController()
  const end = (): void => ended.abort(new Error('a process of agents has ended'))
  worker.once('exit', end).send(message, (error) => error && end())
  const [answer] = await once(worker, 'message', { signal: ended.signal })
  worker.off('exit', end)
  return answer
}

export function serviceOf(instance: number, instances: number): number {
  return instance % (instances / PER_SERVICE)
}

/** The same clock in all processes. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}
