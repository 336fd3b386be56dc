/**
 * `/muster/v1/snapshot`: everything that this member holds, as the file that `muster snapshot` reads. Ours.
 *
 * Owns: who may (root, where authentication is enabled), how many at a time, that it lacks nothing that was acknowledged before it was asked for, and
 * the pace: no faster than the client reads. Leaves to others: the file (`server/clients/backup-stream.ts`).
 */
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { Cors, HeaderPairs } from '../access/cors.ts'
import type { Guard } from '../access/guard.ts'
import { sendRefusal, successPairs } from '../keys/reply.ts'
import type { HttpLimits } from '../limits.ts'
import type { HttpLog, MemberPort, Refusal, SavedState } from '../ports.ts'
import { guarded } from '../response/internal-errors.ts'
import { closeIfUnread, sendHead, sendMessage } from '../response/send.ts'
import { route } from '../routing/route.ts'

export interface SnapshotRoutesOptions {
  readonly member: MemberPort
  readonly cors: Cors
  readonly guard: Guard
  readonly limits: HttpLimits
  readonly log: HttpLog
}

/** Registers the route. */
export async function snapshotRoutes(app: FastifyInstance, options: SnapshotRoutesOptions): Promise<void> {
  const { member, cors, guard, limits, log } = options
  let sending = 0
  const begin = (response: ServerResponse, pairs: HeaderPairs): void => {
    if (sending >= limits.exportsMax) {
      sendMessage(response, 503, pairs, [], 'too many snapshots (exportsMax reached)')
      return
    }
    sending += 1
    const opened = ({ index }: SavedState): void => {
      const [, , ...head] = successPairs(member, index)
      sendHead(response, 200, pairs, ['Content-Type', 'application/octet-stream', ...head])
    }
    send(response, member.openSavedState(), opened, limits.stallMsMax)
      .catch((error: unknown) => {
        log.error({ err: error }, 'a snapshot could not be sent to its end')
        // What was cut off has no digest, so nobody takes it for whole.
        if (response.headersSent) response.destroy()
        else sendMessage(response, 500, pairs, [], 'Internal Server Error')
      })
      .finally(() => {
        sending -= 1
      })
  }
  route(app, '/muster/v1/snapshot', 'GET', cors, (response, pairs, { raw, url }) => {
    guard.admitRoot(raw, response, pairs, (user) => {
      const isLocal = new URL(url, 'http://member').searchParams.get('quorum') === 'false'
      if (isLocal) {
        begin(response, pairs)
        return
      }
      const settled = guarded(response, (refusal: Refusal | undefined) => {
        if (refusal !== undefined) sendRefusal(response, member, pairs, refusal)
        else guard.confirmRoot(user, raw, response, pairs, () => begin(response, pairs))
      })
      member.quorumRead(settled)
    })
  })
}

/** Sends the bytes as the client takes them, and leaves them when it is gone. */
async function send(
  response: ServerResponse,
  opening: Promise<SavedState>,
  opened: (state: SavedState) => void,
  stallMsMax: number,
): Promise<void> {
  const state = await opening
  let isBegun = false
  for await (const piece of state.bytes) {
    if (response.destroyed) return
    if (!isBegun) opened(state)
    isBegun = true
    if (!response.write(piece) && !(await drained(response, stallMsMax))) return
  }
  response.end()
  closeIfUnread(response, stallMsMax)
}

/** Whether there is room again; a client that leaves for so long what it got is let go. */
async function drained(response: ServerResponse, stallMsMax: number): Promise<boolean> {
  const over = new AbortController()
  const timer = setTimeout(() => response.destroy(), stallMsMax)
  try {
    await Promise.race([
      once(response, 'drain', { signal: over.signal }),
      once(response, 'close', { signal: over.signal }),
    ])
    return !response.destroyed
  } finally {
    clearTimeout(timer)
    over.abort()
  }
}
