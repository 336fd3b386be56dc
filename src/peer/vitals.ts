/**
 * What members keep telling each other while they run: how much room each has for its data, and what time it is there.
 *
 * Owns: the shape on the wire, the check of everything received, the route that answers. Leaves to others: asking (`report-client.ts`), when, and
 * what follows from it (`server/health/peer-vitals.ts`).
 *
 * `POST …/vitals?room=STAGE&wallMs=MS&storeLimit=BYTES&limitedBy=disk&allowance=small` tells a member's own and is answered with the other's.
 * Release 1.0.0 neither tells `storeLimit` nor reads it. It refuses a stage that it does not know, so `room` stands for disk and memory alike.
 */
import type { FastifyInstance } from 'fastify'
import type { MemberId } from '../raft/types.ts'
import { checkGreeting, type Membership, type Refusal, refusalBody } from './handshake.ts'
import type { PeerIdentity } from './options.ts'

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
  /** Bytes of store that its memory and the size of its disk are enough for. Missing: its release does not tell. */
  readonly storeLimit?: number
  /** Missing: by memory. */
  readonly limitedBy?: 'disk'
  /** Missing: all. Releases up to 1.3.0 neither send nor read it. */
  readonly allowance?: Allowance
}

/** The member behind the port. */
export interface VitalsPort {
  /** Takes what `from` tells of itself, and tells the same of this member. */
  exchange(from: MemberId, vitals: Vitals): Vitals
}

const STRANGER: Refusal = {
  status: 403,
  code: 'MUSTER_PEER_UNKNOWN',
  message: 'members tell this to members only, and this one is not known here yet',
}
const NONSENSE: Refusal = {
  status: 400,
  code: 'MUSTER_PEER_BAD_MESSAGE',
  message: 'want room and wallMs in the query',
}

/** Registers the route. */
export function serveVitals(
  app: FastifyInstance,
  port: VitalsPort,
  identity: PeerIdentity,
  membership: Membership,
): void {
  app.post(VITALS_PATH, (request, reply) => {
    const greeting = checkGreeting(request.headers, identity, membership)
    const told = request.query as Readonly<Record<string, unknown>>
    const vitals = vitalsOf({ ...told, wallMs: Number(told['wallMs']), storeLimit: Number(told['storeLimit']) })
    reply.header('content-type', 'application/json')
    const refusal = !('from' in greeting) ? greeting : greeting.guestUrls ? STRANGER : undefined
    if (refusal !== undefined) return reply.code(refusal.status).send(refusalBody(refusal))
    if (vitals === undefined) return reply.code(NONSENSE.status).send(refusalBody(NONSENSE))
    return reply.send(JSON.stringify(port.exchange((greeting as { readonly from: MemberId }).from, vitals)))
  })
}

/** Where a member tells `vitals`. */
export function vitalsPath({ room, wallMs, storeLimit, limitedBy, allowance }: Vitals): string {
  const limit = storeLimit === undefined ? '' : `&storeLimit=${storeLimit}`
  const cause = limitedBy === undefined ? '' : `&limitedBy=${limitedBy}`
  const allowed = allowance === undefined ? '' : `&allowance=${allowance}`
  return `${VITALS_PATH}?room=${room}&wallMs=${wallMs}${limit}${cause}${allowed}`
}

/** @throws TypeError when this is no answer. */
export function parseVitals(text: string): Vitals {
  const vitals = vitalsOf(JSON.parse(text) as Readonly<Record<string, unknown>>)
  if (vitals === undefined) throw new TypeError('these are no vitals')
  return vitals
}

function vitalsOf(fields: Readonly<Record<string, unknown>>): Vitals | undefined {
  const { room, wallMs, storeLimit, limitedBy } = fields
  const allowance = ALLOWANCES.find((name) => name === fields['allowance'])
  const stage = ROOM_STAGES.find((name) => name === room)
  if (stage === undefined || typeof wallMs !== 'number' || !Number.isFinite(wallMs)) return undefined
  const isLimit = typeof storeLimit === 'number' && Number.isSafeInteger(storeLimit) && storeLimit > 0
  return {
    room: stage,
    wallMs,
    ...(isLimit && { storeLimit }),
    ...(limitedBy === 'disk' && { limitedBy }),
    ...(allowance && { allowance }),
  }
}
