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
import * as v from 'valibot'
import { COUNT, parseWith } from '../platform/schema.ts'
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

/** An optional field that cannot be understood is dropped, since a later release may have more values. */
const VITALS = v.object({
  room: v.picklist(ROOM_STAGES),
  /** Wall time, milliseconds since 1970. */
  wallMs: v.pipe(v.number(), v.finite()),
  /** Bytes of store that its memory and the size of its disk are enough for. */
  storeLimit: v.fallback(v.optional(v.pipe(COUNT, v.minValue(1))), undefined),
  /** Missing: by memory. */
  limitedBy: v.fallback(v.optional(v.literal('disk')), undefined),
  /** Missing: all. 1.3.0 neither sends nor reads it. */
  allowance: v.fallback(v.optional(v.picklist(ALLOWANCES)), undefined),
})
export type Vitals = Readonly<v.InferOutput<typeof VITALS>>

/** The member behind the port. */
export interface VitalsPort {
  /** Takes what `from` tells of itself, and tells the same of this member. */
  exchange(from: MemberId, vitals: Vitals): Vitals
}

export function serveVitals(routes: FastifyInstance, port: VitalsPort): void {
  routes.post(VITALS_PATH, async ({ headers, query }) => {
    const fields = query as Readonly<Record<string, unknown>>
    const numbers = { wallMs: Number(fields['wallMs']), storeLimit: Number(fields['storeLimit']) }
    const vitals = parseWith(VITALS, { ...fields, ...numbers })
    return JSON.stringify(port.exchange(senderOf(headers), vitals))
  })
}

/** Where a member tells `vitals`. */
export function vitalsPath(vitals: Vitals): string {
  return `${VITALS_PATH}?${stringify({ ...vitals })}`
}

/** Throws when these are no vitals. */
export function parseVitals(text: string): Vitals {
  return parseWith(VITALS, JSON.parse(text))
}
