/**
 * Validates the container engine's responses as they arrive, so that other code can trust the types of `container.ts`.
 */
import * as v from 'valibot'
import { parseWith, RECORD } from '../../platform/schema.ts'
import {
  CONTAINER,
  CONTAINER_STATE,
  type Container,
  type EngineEvent,
  ID,
  isRunning,
  nullishObject,
  OPTIONAL_STRING,
} from './container.ts'

/** The engine, or a proxy in front of it, sent an invalid response. */
export class InvalidResponseError extends Error {
  override readonly name = 'InvalidResponseError'
}

/** The result of listing the containers. */
export interface ContainerList {
  /** Maps each container id to whether it may be running. True if the list has no state for it, so that it gets inspected. */
  readonly containers: ReadonlyMap<string, boolean>
  /** The error for the first invalid item, if any. Any container may then be missing from `containers`. */
  readonly itemError: InvalidResponseError | undefined
}

/** Engines before API 1.22 have `id` and `status` alone, and report on containers only. */
const EVENT = v.object({
  id: OPTIONAL_STRING,
  status: OPTIONAL_STRING,
  Type: OPTIONAL_STRING,
  /** `start`, `die`, `health_status: healthy`, … */
  Action: OPTIONAL_STRING,
  Actor: nullishObject({
    ID: OPTIONAL_STRING,
    Attributes: nullishObject({ container: OPTIONAL_STRING, signal: v.optional(v.unknown()) }),
  }),
})

const ITEM = v.object({ Id: ID, State: v.optional(v.unknown()) })

/** Parses the response to an inspection. For a stopped container, only the id and state are validated. @throws InvalidResponseError */
export function parseContainer(json: unknown): Container {
  const state = parse(CONTAINER_STATE, json, 'container')
  return isRunning(state) ? parse(CONTAINER, json, 'container') : state
}

/** Parses one line of the event stream. @throws InvalidResponseError */
export function parseEvent(json: unknown): EngineEvent {
  const event = parse(EVENT, parse(RECORD, json, 'event'), 'event')
  const { Type = 'container', Action = event.status, Actor } = event
  // In a network event, Podman has the container as the actor, and Docker has it in an attribute. That attribute is ignored in other
  // events, where it could be a label.
  const actor = Actor?.ID ?? event.id
  const id = (Type === 'network' ? (Actor?.Attributes?.container ?? actor) : actor) || undefined
  const isRemoval = Type === 'container' && (Action === 'destroy' || Action === 'remove')
  if (Action === 'start') return { id, isRemoval, isStart: true }
  const signal = Actor?.Attributes?.signal
  return Action === 'kill' && typeof signal === 'string' ? { id, isRemoval, signal } : { id, isRemoval }
}

/** Parses the list of containers. @throws InvalidResponseError if it is not an array. */
export function parseContainerList(json: unknown): ContainerList {
  // A proxy in front of the engine may block this request. That must not be mistaken for an empty list.
  if (!Array.isArray(json)) throw new InvalidResponseError('unexpected answer: not a list of containers')
  const containers = new Map<string, boolean>()
  let itemError: InvalidResponseError | undefined
  for (const [at, item] of json.entries()) {
    try {
      const { Id, State } = parse(ITEM, item, `item ${at}`)
      containers.set(Id, typeof State !== 'string' || State === 'running' || State === 'paused')
    } catch (error) {
      if (!(error instanceof InvalidResponseError)) throw error
      itemError ??= error
    }
  }
  return { containers, itemError }
}

function parse<T>(schema: v.GenericSchema<unknown, T>, json: unknown, place: string): T {
  try {
    return parseWith(schema, json, place)
  } catch (error) {
    throw new InvalidResponseError(`unexpected answer: ${(error as Error).message}`)
  }
}
