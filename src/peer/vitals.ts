/**
 * Wire format and route for the vitals that running members exchange periodically: free capacity and wall clock.
 * `server/health/peer-vitals.ts` schedules the exchange and acts on it.
 *
 * `POST …/vitals?room=STAGE&wallMs=MS&storeLimit=BYTES&limitedBy=disk&allowance=small` sends the caller's vitals, and the response has the
 * receiver's. `room` is the capacity stage, and covers both disk and memory.
 */

import { stringify } from 'node:querystring'
import type { FastifyInstance } from 'fastify'
import * as v from 'valibot'
import { COUNT, parseWith } from '../platform/schema.ts'
import type { MemberId } from '../raft/types.ts'
import { senderOf } from './handshake.ts'

const VITALS_PATH = '/muster/v1/peer/vitals'

/**
 * A member's free capacity for data, from most to least. `low`: an operator should check. `full`: writes that grow the store are rejected
 * if too few members have capacity. `out`: the member cannot store writes that the others still accept.
 */
export const CAPACITY_STAGES = ['ample', 'low', 'full', 'out'] as const
export type CapacityStage = (typeof CAPACITY_STAGES)[number]

/** Which writes a member's free disk space allows, from most to least. Each allowance includes those after it. */
export const WRITE_ALLOWANCES = ['all', 'small', 'deletes'] as const
export type WriteAllowance = (typeof WRITE_ALLOWANCES)[number]

/** An optional field with an unknown value is dropped, since a later release may add values. */
const VITALS = v.object({
  /** The member's free capacity for data. See `CAPACITY_STAGES`. */
  room: v.picklist(CAPACITY_STAGES),
  /** Wall time, milliseconds since 1970. */
  wallMs: v.pipe(v.number(), v.finite()),
  /** The largest store, in bytes, that the member's memory and disk size allow. */
  storeLimit: v.fallback(v.optional(v.pipe(COUNT, v.minValue(1))), undefined),
  /** The resource that determines `storeLimit`. Absent if it is memory. */
  limitedBy: v.fallback(v.optional(v.literal('disk')), undefined),
  /** The writes that the member's free disk space allows. Absent means `all`. Release 1.3.0 neither sends nor reads it. */
  allowance: v.fallback(v.optional(v.picklist(WRITE_ALLOWANCES)), undefined),
  /** The size of the member's store. Release 1.3.0 neither sends nor reads it. */
  storeBytes: v.fallback(v.optional(COUNT), undefined),
})
export type MemberVitals = Readonly<v.InferOutput<typeof VITALS>>

/** The member's operation that the route calls. */
export interface VitalsHandlers {
  /** Records the vitals of `from`, and returns those of this member. */
  exchange(from: MemberId, vitals: MemberVitals): MemberVitals
}

export function serveVitals(routes: FastifyInstance, handlers: VitalsHandlers): void {
  routes.post(VITALS_PATH, async ({ headers, query }) => {
    const fields = query as Readonly<Record<string, unknown>>
    const numbers = ['wallMs', 'storeLimit', 'storeBytes'].map((name) => [name, Number(fields[name])])
    const vitals = parseWith(VITALS, { ...fields, ...Object.fromEntries(numbers) })
    return JSON.stringify(handlers.exchange(senderOf(headers), vitals))
  })
}

/** The request path that carries `vitals` in its query. */
export function vitalsPath(vitals: MemberVitals): string {
  return `${VITALS_PATH}?${stringify({ ...vitals })}`
}

/** Throws if the text is not valid vitals. */
export function parseVitals(text: string): MemberVitals {
  return parseWith(VITALS, JSON.parse(text))
}
