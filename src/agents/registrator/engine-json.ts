/**
 * What the engine answers, checked once, where it comes in: behind this everything has the types of `container.ts`.
 *
 * Leaves to others: what becomes of nonsense (engine, follower).
 */
import * as v from 'valibot'
import { parseWith, RECORD } from '../../platform/schema.ts'
import {
  CONTAINER,
  CONTAINER_STATE,
  type Container,
  type EngineEvent,
  fields,
  ID,
  isRunning,
  TEXT,
} from './container.ts'

/** The engine, or a proxy before it, said something that cannot be meant. */
export class Nonsense extends Error {
  override readonly name = 'Nonsense'
}

/** Containers, as a list tells of them. */
export interface Listing {
  /** Whether each may run: where the list does not say, looking at it does. */
  readonly containers: ReadonlyMap<string, boolean>
  /** What was wrong with an item, which may have been any container; undefined: nothing is missing. */
  readonly nonsense: Nonsense | undefined
}

/** Engines before API 1.22 have `id` and `status` alone, and report on containers only. */
const EVENT = v.object({
  id: TEXT,
  status: TEXT,
  Type: TEXT,
  /** `start`, `die`, `health_status: healthy`, … */
  Action: TEXT,
  Actor: fields({ ID: TEXT, Attributes: fields({ container: TEXT, signal: v.optional(v.unknown()) }) }),
})

const ITEM = v.object({ Id: ID, State: v.optional(v.unknown()) })

/** The answer to an inspection. Of one that does not run no more than its state counts. @throws Nonsense */
export function containerOf(said: unknown): Container {
  const state = parse(CONTAINER_STATE, said, 'container')
  return isRunning(state) ? parse(CONTAINER, said, 'container') : state
}

/** One line of the events. @throws Nonsense */
export function eventOf(said: unknown): EngineEvent {
  const event = parse(EVENT, parse(RECORD, said, 'event'), 'event')
  const { Type = 'container', Action = event.status, Actor } = event
  // Podman has the container for the actor of what happens to a network. Among the attributes of a container are its labels, which may
  // have any name.
  const actor = Actor?.ID ?? event.id
  const id = (Type === 'network' ? (Actor?.Attributes?.container ?? actor) : actor) || undefined
  const isRemoval = Type === 'container' && (Action === 'destroy' || Action === 'remove')
  if (Action === 'start') return { id, isRemoval, isStart: true }
  const signal = Actor?.Attributes?.signal
  return Action === 'kill' && typeof signal === 'string' ? { id, isRemoval, signal } : { id, isRemoval }
}

/** The answer to a listing. @throws Nonsense when it is no list */
export function listingOf(said: unknown): Listing {
  // A proxy in front of the engine may not let this through: that is no empty list.
  if (!Array.isArray(said)) throw new Nonsense('unexpected answer: not a list of containers')
  const containers = new Map<string, boolean>()
  let nonsense: Nonsense | undefined
  for (const [at, item] of said.entries()) {
    try {
      const { Id, State } = parse(ITEM, item, `item ${at}`)
      containers.set(Id, typeof State !== 'string' || State === 'running' || State === 'paused')
    } catch (error) {
      if (!(error instanceof Nonsense)) throw error
      nonsense ??= error
    }
  }
  return { containers, nonsense }
}

function parse<T>(schema: v.GenericSchema<unknown, T>, said: unknown, place: string): T {
  try {
    return parseWith(schema, said, place)
  } catch (error) {
    throw new Nonsense(`unexpected answer: ${(error as Error).message}`)
  }
}
