/**
 * What members keep telling each other while they run: how much room each has for its data, and what time it is there.
 *
 * Owns: the shape on the wire, the check of everything received, the route that answers. Leaves to others: asking (`client.ts`), when, and
 * what follows from it (`server/health/peer-vitals.ts`).
 *
 * `POST …/vitals?room=STAGE&wallMs=MS&storeLimit=BYTES&limitedBy=disk&allowance=small` tells a member's own and is answered with the other's.
 * `room` stands for disk and memory alike.
 */

import { stringify } from 'node:querystring'
import type { FastifyInstance } from 'fastify'
import type { MemberId } from '../raft/types.ts'
import { senderOf } from './handshake.ts'

const VITALS_PATH = '/muster/v1/peer/vitals'

/**
 * How much room a member has for its data, from most to least. `low`: somebody should look. `full`: what would grow the store is refused if
 * too few members have room. `out`: it cannot take what others still take.
 */
export const ROOM_STAGES = ['ample', 'low', 'full', 'out'] as const
export type RoomStage = (typeof ROOM_STAGES)[number]

/** Which writes a member's free disk space allows, from most to least. Each allowance includes those after it. */
export const ALLOWANCES = ['all', 'small', 'deletes'] as const
export type Allowance = (typeof ALLOWANCES)[number]

export interface Vitals {
  readonly room: RoomStage
  /** Wall time, milliseconds since 1970. */
  readonly wallMs: number
  /** Bytes of store that its memory and the size of its disk are enough for. */
  readonly storeLimit?: number
  /** Missing: by memory. */
  readonly limitedBy?: 'disk'
  /** Missing: all. 1.3.0 neither sends nor reads it. */
  readonly allowance?: Allowance
}

/** The member behind the port. */
export interface VitalsPort {
  /** Takes what `from` tells of itself, and tells the same of this member. */
  exchange(from: MemberId, vitals: Vitals): Vitals
}

export function serveVitals(routes: FastifyInstance, port: VitalsPort): void {
  routes.post(VITALS_PATH, async ({ headers, query }) => {
    const fields = query as Readonly<Record<string, unknown>>
    const vitals = vitalsOf({ ...fields, wallMs: Number(fields['wallMs']), storeLimit: Number(fields['storeLimit']) })
    return JSON.stringify(port.exchange(senderOf(headers), vitals))
  })
}

/** Where a member tells `vitals`. */
export function vitalsPath(vitals: Vitals): string {
  return `${VITALS_PATH}?${stringify({ ...vitals })}`
}

/** @throws TypeError when these are no vitals. */
export function parseVitals(text: string): Vitals {
  return vitalsOf(JSON.parse(text) as Readonly<Record<string, unknown>>)
}

function vitalsOf(fields: Readonly<Record<string, unknown>>): Vitals {
  const { wallMs, storeLimit, limitedBy } = fields
  const allowance = ALLOWANCES.find((name) => name === fields['allowance'])
  const room = ROOM_STAGES.find((name) => name === fields['room'])
  if (room === undefined || typeof wallMs !== 'number' || !Number.isFinite(wallMs)) {
    throw new TypeError('vitals have room and wallMs')
  }
  const isLimit = typeof storeLimit === 'number' && Number.isSafeInteger(storeLimit) && storeLimit > 0
  return {
    room,
    wallMs,
    ...(isLimit && { storeLimit }),
    ...(limitedBy === 'disk' && { limitedBy }),
    ...(allowance && { allowance }),
  }
}
