/**
 * `POST /muster/v1/index` with `{"to":1229}`: takes the store index to that of the cluster that the keys came from, and clears the
 * history. With `{"skipTo":1229}` the history stays. Ours.
 *
 * Owns: what a body may say, the answer. Leaves to others: who may (`root-command.ts`), what it means (the store).
 */
import type { ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { ADVANCED_INDEX_MAX } from '../../api.ts'
import type { AdvanceIndexCommand, SkipIndexCommand } from '../../store/command.ts'
import type { Cors, HeaderPairs } from '../access/cors.ts'
import type { Guard } from '../access/guard.ts'
import { sendFailure, sendRefusal, successPairs } from '../keys/reply.ts'
import type { MemberPort, WriteAnswer } from '../ports.ts'
import { guarded } from '../response/internal-errors.ts'
import { send, sendMessage } from '../response/send.ts'
import { routeForRoot } from './root-command.ts'

type IndexCommand = AdvanceIndexCommand | SkipIndexCommand

export interface StoreIndexRoutesOptions {
  readonly member: MemberPort
  readonly cors: Cors
  readonly guard: Guard
}

/** Registers the route. */
export async function storeIndexRoutes(app: FastifyInstance, options: StoreIndexRoutesOptions): Promise<void> {
  const { member, cors, guard } = options
  const advance = (response: ServerResponse, pairs: HeaderPairs, command: IndexCommand): void => {
    if (command.kind === 'skipIndex' && member.holdingBack() !== undefined) {
      sendMessage(response, 409, pairs, [], 'skipTo needs every member to run release 1.1.0 or newer')
      return
    }
    const told = guarded(response, (answer: WriteAnswer) => {
      if (answer.ok) {
        const { index } = answer.event
        send(response, 200, pairs, successPairs(member, index), `{"index":${index}}\n`)
      } else if ('condition' in answer) sendRefusal(response, member, pairs, answer)
      else sendFailure(response, member, pairs, answer)
    })
    member.write(command, told)
  }
  routeForRoot(app, '/muster/v1/index', {
    ...{ cors, guard, read: readIndex },
    wanted: `to must be a whole number up to ${ADVANCED_INDEX_MAX}`,
    run: (command, response, pairs) => advance(response, pairs, command),
  })
}

/** Undefined when it has no index that may be asked for. */
function readIndex(body: unknown): IndexCommand | undefined {
  const { to: cleared, skipTo } = (body ?? {}) as { readonly to?: unknown; readonly skipTo?: unknown }
  const to = cleared ?? skipTo
  const isIndex = typeof to === 'number' && Number.isSafeInteger(to) && to >= 0 && to <= ADVANCED_INDEX_MAX
  return isIndex ? { kind: to === cleared ? 'advanceIndex' : 'skipIndex', to } : undefined
}
