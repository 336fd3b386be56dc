/**
 * Periodically checks that a server with waiting watches still has a leader, and notifies those watches if it does not.
 *
 * A member that is cut off from the others still serves reads and polls from its old data. Without this check, a watch there would get
 * neither events nor an error for as long as the partition lasts.
 */

import { ClientError } from '../errors.ts'
import type { Endpoints } from './endpoints.ts'

/** Consecutive checks without a leader before the client fails over. A single one may just be an election. */
const LEADERLESS_CHECKS_MAX = 2
/** After a check without a leader, the next one follows after this fraction of the interval. */
const RECHECK_FACTOR = 0.4
/** Spreads the checks of clients that started together. */
const JITTER = 0.2
const POSTPONED_MS_MAX = 60_000

/** The parts of the client that the check uses. */
export interface LeaderCheckClient {
  readonly endpoints: Pick<Endpoints, 'isLeaderless' | 'setHasLeader'>
  /** Whether a server has a leader. True if it cannot report that. Rejects if the server does not respond. */
  hasLeader(endpoint: string): Promise<boolean>
  /** Switches the client to another server. */
  failOver(endpoint: string, error: ClientError): void
}

/** The callbacks of a waiting poll or stream. */
export interface LeaderCheckListener {
  /** The server has no leader, so the watch must move. Called at most once, and no other callback follows it. */
  readonly onLeaderless: (error: ClientError) => void
  /** The server had no leader, and has one again. */
  readonly onLeaderBack: () => void
  /** The server did not respond to the check. Streams have their own heartbeats, and do not need this. */
  readonly onUnreachable?: () => void
}

/** The most servers remembered. Beyond that, those without a waiting watch are dropped. */
const SERVERS_MAX = 200

interface CheckedServer {
  readonly listeners: Set<LeaderCheckListener>
  timer: NodeJS.Timeout | undefined
  /** The `performance.now()` time of the next check. It is kept between polls, so that short polls cannot postpone the check forever. */
  dueMs: number
  /** Consecutive checks that found no leader. */
  leaderlessChecks: number
}

/** Runs the leader checks for all watches of one client. */
export class LeaderCheck {
  readonly #http: LeaderCheckClient
  readonly #intervalMs: number
  readonly #servers = new Map<string, CheckedServer>()

  /** @param intervalMs The time between checks. 0 disables them. */
  constructor(http: LeaderCheckClient, intervalMs: number) {
    this.#http = http
    this.#intervalMs = intervalMs
  }

  /** Registers a watch that waits at a server. @returns a function to call when the wait has ended. */
  addListener(endpoint: string, listener: LeaderCheckListener): () => void {
    if (this.#intervalMs === 0) return () => {}
    const server = this.#serverOf(endpoint)
    server.listeners.add(listener)
    if (server.listeners.size === 1) this.#schedule(endpoint, server)
    return () => {
      if (server.listeners.delete(listener) && server.listeners.size === 0) clearTimeout(server.timer)
    }
  }

  /** Postpones the next check, because the server has just shown that it has a leader. */
  postpone(endpoint: string, forMs: number): void {
    const server = this.#servers.get(endpoint)
    if (server === undefined || server.leaderlessChecks > 0 || this.#http.endpoints.isLeaderless(endpoint)) return
    server.dueMs = Math.max(server.dueMs, performance.now() + Math.min(forMs, POSTPONED_MS_MAX))
    if (server.listeners.size > 0) this.#schedule(endpoint, server)
  }

  /** Stops all checks when the client closes. A listener may still be registered: an ended stream can have unread events. */
  close(): void {
    for (const { listeners, timer } of this.#servers.values()) {
      listeners.clear()
      clearTimeout(timer)
    }
  }

  #serverOf(endpoint: string): CheckedServer {
    const known = this.#servers.get(endpoint)
    if (known !== undefined) return known
    for (const [other, { listeners }] of this.#servers) {
      if (this.#servers.size < SERVERS_MAX) break
      if (listeners.size === 0) this.#servers.delete(other)
    }
    const server = {
      listeners: new Set<LeaderCheckListener>(),
      timer: undefined,
      dueMs: this.#dueIn(this.#intervalMs),
      leaderlessChecks: 0,
    }
    this.#servers.set(endpoint, server)
    return server
  }

  #dueIn(ms: number): number {
    return performance.now() + ms * (1 - JITTER * Math.random())
  }

  #schedule(endpoint: string, server: CheckedServer): void {
    clearTimeout(server.timer)
    server.timer = setTimeout(() => void this.#check(endpoint, server), Math.max(0, server.dueMs - performance.now()))
  }

  async #check(endpoint: string, server: CheckedServer): Promise<void> {
    const { endpoints } = this.#http
    // Set this before the request, so that a watch that starts meanwhile does not trigger a second check.
    server.dueMs = this.#dueIn(this.#intervalMs)
    try {
      const hasLeader = await this.#http.hasLeader(endpoint)
      server.leaderlessChecks = hasLeader ? 0 : server.leaderlessChecks + 1
      if (hasLeader && endpoints.isLeaderless(endpoint)) {
        endpoints.setHasLeader(endpoint, true)
        for (const { onLeaderBack } of server.listeners) onLeaderBack()
      }
    } catch {
      // Notify the polls, because a machine that has vanished does not close their connections.
      for (const { onUnreachable } of server.listeners) onUnreachable?.()
    }
    if (server.leaderlessChecks > 0) server.dueMs = this.#dueIn(this.#intervalMs * RECHECK_FACTOR)
    if (server.leaderlessChecks >= LEADERLESS_CHECKS_MAX) {
      server.leaderlessChecks = 0
      endpoints.setHasLeader(endpoint, false)
      const error = noLeaderError(endpoint)
      this.#http.failOver(endpoint, error)
      const listeners = [...server.listeners]
      server.listeners.clear()
      for (const { onLeaderless } of listeners) onLeaderless(error)
    }
    if (server.listeners.size > 0) this.#schedule(endpoint, server)
  }
}

function noLeaderError(endpoint: string): ClientError {
  return new ClientError('MUSTER_CLIENT_NO_LEADER', `${endpoint} knows of no leader: its data may be stale`, {
    definite: true,
    retriable: true,
  })
}
