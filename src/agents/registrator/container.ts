/**
 * Schemas and helpers for containers as Docker and Podman describe them. Only the fields in use are listed, and most are optional.
 *
 * `engine-json.ts` validates responses against them. Source: the engine's HTTP API, `GET /containers/{id}/json` and `GET /events`.
 */

import { constants } from 'node:os'
import * as v from 'valibot'
import { RECORD, recordOf } from '../../platform/schema.ts'

/** Lone surrogates are rejected, because they cannot be encoded in a request path for the engine or the store. */
const STRING = v.pipe(
  v.string(),
  v.check((text) => text.isWellFormed(), 'expected valid Unicode'),
)
export const ID = v.pipe(STRING, v.nonEmpty('it is empty'))
/** Not nullable: the engine is written in Go, which encodes a missing map or list as `null`, but never a missing string. */
export const OPTIONAL_STRING = v.exactOptional(STRING)

export function nullishObject<Entries extends v.ObjectEntries>(entries: Entries) {
  return v.nullish(v.pipe(RECORD, v.object(entries)))
}

const ADDRESSES = { IPAddress: OPTIONAL_STRING, GlobalIPv6Address: OPTIONAL_STRING }
const PORT_BINDING = v.object({ HostIp: OPTIONAL_STRING, HostPort: OPTIONAL_STRING })

export const CONTAINER_STATE = v.object({
  Id: ID,
  State: v.object({
    Running: v.boolean(),
    /** The container has exited and is waiting to be restarted. Docker also reports it as running. */
    Restarting: v.exactOptional(v.boolean()),
    Paused: v.exactOptional(v.boolean()),
    ExitCode: v.exactOptional(v.number()),
    /** The time of the last start, in RFC 3339 format. */
    StartedAt: OPTIONAL_STRING,
    /** Missing, or with the status `none` or empty, when the image has no HEALTHCHECK. */
    Health: nullishObject({ Status: OPTIONAL_STRING }),
    /** Podman's name for `Health`. */
    Healthcheck: nullishObject({ Status: OPTIONAL_STRING }),
  }),
})

export const CONTAINER = v.object({
  ...CONTAINER_STATE.entries,
  /** With a leading slash. */
  Name: OPTIONAL_STRING,
  Config: nullishObject({
    Image: OPTIONAL_STRING,
    /** A name or a number. Missing: SIGTERM. */
    StopSignal: v.optional(v.unknown()),
    Env: v.nullish(v.array(STRING)),
    Labels: v.nullish(recordOf(STRING, STRING)),
    ExposedPorts: v.nullish(recordOf(STRING, v.unknown())),
  }),
  HostConfig: nullishObject({ NetworkMode: OPTIONAL_STRING }),
  NetworkSettings: nullishObject({
    ...ADDRESSES,
    /** `80/tcp` → where it is published. */
    Ports: v.nullish(recordOf(STRING, v.nullable(v.array(PORT_BINDING)))),
    Networks: v.nullish(recordOf(STRING, nullishObject(ADDRESSES))),
  }),
})

export type Container = v.InferOutput<typeof CONTAINER>
export type PortBinding = v.InferOutput<typeof PORT_BINDING>

/** An event about a container or a network. */
export interface EngineEvent {
  /** The id of the affected container, if any. */
  readonly id: string | undefined
  readonly isRemoval: boolean
  readonly isStart?: true
  /** For a `kill` event, the number of the signal. */
  readonly signal?: string
}

/** Whether the container's processes are running. False between the restarts of a crash loop. */
export function isRunning({ State }: Container): boolean {
  return State.Running && State.Restarting !== true
}

/** The HEALTHCHECK status: `healthy`, `unhealthy` or `starting`. Undefined without a HEALTHCHECK. */
export function healthOf({ State }: Container): string | undefined {
  const status = State.Health?.Status ?? State.Healthcheck?.Status
  return status === undefined || status === '' || status === 'none' ? undefined : status
}

/** Whether this is the signal that `docker stop` sends first. Other signals, such as HUP for a reload, do not stop the container. */
export function isStopSignal({ Config }: Container, signal: string): boolean {
  const given = Config?.StopSignal
  const name =
    (typeof given === 'string' || typeof given === 'number' ? `${given}` : '').toUpperCase().replace(/^SIG/, '') ||
    'TERM'
  return signal === `${constants.signals[`SIG${name}` as NodeJS.Signals] ?? name}`
}
