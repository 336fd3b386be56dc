/**
 * Selects the container engine for `muster registrator`, from `--podman`, `--docker` or Docker's environment variables, in that order.
 */

import { existsSync } from 'node:fs'
import { DOCKER_SOCKET, engineTlsFromEnv } from '../../../src/agents/engine-target.ts'
import { ContainerEngine } from '../../../src/agents/registrator/engine.ts'
import { firstEnv } from '../cli/endpoints.ts'

/** The standard socket, and the path at which the original registrator's documentation mounts it in a container. */
const DOCKER_SOCKETS = [DOCKER_SOCKET, '/tmp/docker.sock'] as const
const PODMAN_SOCKET = '/run/podman/podman.sock'

export interface EngineFlags {
  readonly docker?: string
  /** The Podman socket, or true for the default socket. */
  readonly podman?: string | true
}

/** @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function createContainerEngine({ docker, podman }: EngineFlags): ContainerEngine {
  if (podman !== undefined) return new ContainerEngine(podman === true ? PODMAN_SOCKET : podman)
  const found = DOCKER_SOCKETS.find((path) => existsSync(path)) ?? DOCKER_SOCKETS[0]
  const target = docker ?? firstEnv('DOCKER_HOST') ?? found
  return new ContainerEngine(target, engineTlsFromEnv(target, process.env))
}
