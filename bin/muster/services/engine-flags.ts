/**
 * Which container engine `muster registrator` follows.
 *
 * Owns: `--docker`, `--podman`, and Docker's own variables, in their order.
 */

import { existsSync } from 'node:fs'
import { DOCKER_SOCKET, engineTlsFromEnv } from '../../../src/agents/engine-target.ts'
import { Engine } from '../../../src/agents/registrator/engine.ts'
import { variable } from '../cli/endpoints.ts'

/** The machine's own, and where the old registrator's documentation has it in a container. */
const DOCKER_SOCKETS = [DOCKER_SOCKET, '/tmp/docker.sock'] as const
const PODMAN_SOCKET = '/run/podman/podman.sock'

export interface EngineFlags {
  readonly docker?: string
  readonly podman?: string | true
}

/** @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function engineOf({ docker, podman }: EngineFlags): Engine {
  if (podman !== undefined) return new Engine(podman === true ? PODMAN_SOCKET : podman)
  const found = DOCKER_SOCKETS.find((path) => existsSync(path)) ?? DOCKER_SOCKETS[0]
  const target = docker ?? variable('DOCKER_HOST') ?? found
  return new Engine(target, engineTlsFromEnv(target, process.env))
}
