/**
 * A container as Docker and Podman describe it: the few fields that matter here, most of which need not be there.
 *
 * Owns: the schemas, which `engine-json.ts` holds the engine's answers to.
 * Source: the engine's HTTP API, `GET /containers/{id}/json` and `GET /events`.
 */

import { constants } from 'node:os'
import * as v from 'valibot'
import { RECORD, recordOf } from '../../platform/schema.ts'

/** Half a character could stand in no path of a request, neither to the engine nor to the store. */
const STRING = v.pipe(
  v.string(),
  v.check((text) => text.isWellFormed(), 'expected valid Unicode'),
)
export const ID = v.pipe(STRING, v.nonEmpty('it is empty'))
/** Go writes a missing map or list as `null`, but never a missing string. */
export const TEXT = v.exactOptional(STRING)

export function fields<Entries extends v.ObjectEntries>(entries: Entries) {
  return v.nullish(v.pipe(RECORD, v.object(entries)))
}

const ADDRESSES = { IPAddress: TEXT, GlobalIPv6Address: TEXT }
const PORT_BINDING = v.object({ HostIp: TEXT, HostPort: TEXT })

export const CONTAINER_STATE = v.object({
  Id: ID,
  State: v.object({
    Running: v.boolean(),
    /** It has ended and waits to be started anew; Docker counts that as running, too. */
    Restarting: v.exactOptional(v.boolean()),
    Paused: v.exactOptional(v.boolean()),
    ExitCode: v.exactOptional(v.number()),
    /** RFC 3339, of the last start. */
    StartedAt: TEXT,
    /** Missing, or with the status `none` or empty, when the image has no HEALTHCHECK. */
    Health: fields({ Status: TEXT }),
    /** Podman's name for it. */
    Healthcheck: fields({ Status: TEXT }),
  }),
})

export const CONTAINER = v.object({
  ...CONTAINER_STATE.entries,
  /** With a leading slash. */
  Name: TEXT,
  Config: fields({
    Image: TEXT,
    /** A name or a number. Missing: SIGTERM. */
    StopSignal: v.optional(v.unknown()),
    Env: v.nullish(v.array(STRING)),
    Labels: v.nullish(recordOf(STRING, STRING)),
    ExposedPorts: v.nullish(recordOf(STRING, v.unknown())),
  }),
  HostConfig: fields({ NetworkMode: TEXT }),
  NetworkSettings: fields({
    ...ADDRESSES,
    /** `80/tcp` → where it is published. */
    Ports: v.nullish(recordOf(STRING, v.nullable(v.array(PORT_BINDING)))),
    Networks: v.nullish(recordOf(STRING, fields(ADDRESSES))),
  }),
})

export type Container = v.InferOutput<typeof CONTAINER>
export type PortBinding = v.InferOutput<typeof PORT_BINDING>

/** Something happened to a container or a network. */
export interface EngineEvent {
  /** The container that it is about; undefined: none. */
  readonly id: string | undefined
  readonly isRemoval: boolean
  readonly isStart?: true
  /** The number of a signal that was sent to it. */
  readonly signal?: string
}

/** Whether its processes are there. One that crashes again and again is not, between its tries. */
export function isRunning({ State }: Container): boolean {
  return State.Running && State.Restarting !== true
}

/** What a HEALTHCHECK says: `healthy`, `unhealthy` or `starting`; undefined where there is none. */
export function healthOf({ State }: Container): string | undefined {
  const status = State.Health?.Status ?? State.Healthcheck?.Status
  return status === undefined || status === '' || status === 'none' ? undefined : status
}

/** Whether that signal is the one with which `docker stop` begins. Others, such as the HUP of a reload, end nothing. */
export function isStopSignal({ Config }: Container, signal: string): boolean {
  const given = Config?.StopSignal
  const name =
    (typeof given === 'string' || typeof given === 'number' ? `${given}` : '').toUpperCase().replace(/^SIG/, '') ||
    'TERM'
  return signal === `${constants.signals[`SIG${name}` as NodeJS.Signals] ?? name}`
}
