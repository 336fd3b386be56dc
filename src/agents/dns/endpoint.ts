/**
 * What a name stands for, before it becomes records.
 *
 * Owns: the shapes between those who know names (`services.ts`, `skydns.ts`) and those who make records of them. Pure.
 */

/** One place to connect to. */
export interface Endpoint {
  /** An address, IPv6 without brackets, or the name of a host elsewhere. */
  readonly host: string
  readonly port: number
  /** Lower is asked first. */
  readonly priority: number
  readonly weight: number
  /** Seconds for which others may remember it. */
  readonly ttl: number
  /** Strings of its TXT record; none: it has no such record. */
  readonly texts: readonly string[]
  /** The name by which SRV records tell it; empty: `host`, or a name that is made of the address. */
  readonly target: string
}

/** A name that exists. */
export interface Found {
  /** None: the name exists, and nobody can be reached by it at present. */
  readonly endpoints: readonly Endpoint[]
  /**
   * Whoever asks for an address gets those of the lowest priority, by their weights: it cannot choose itself. SkyDNS gives all, evenly.
   */
  readonly chooses: boolean
  /** The registered services that it comes from. Missing: any change may concern it. */
  readonly services?: readonly string[]
  /** Has what no watch shows looked at again, behind the answer. Call it now and then while the name is asked for. */
  readonly refresh?: () => void
}

export const NOBODY: Found = { endpoints: [], chooses: false }
/** It cannot be said now whether a name exists. */
export const UNKNOWN: Found = { endpoints: [], chooses: false }
