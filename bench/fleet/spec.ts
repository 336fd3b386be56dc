/** What the row `fleet` and the processes that hold its agents say to each other. */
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

export function serviceOf(instance: number, instances: number): number {
  return instance % (instances / PER_SERVICE)
}

/** The same clock in all processes. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}
