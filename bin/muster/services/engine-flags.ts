/**
 * Which container engine `muster registrator` follows.
 *
 * Owns: `--docker`, `--podman`, and Docker's own variables, in their order.
 */
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { Engine } from '../../../src/agents/registrator/engine.ts'
import { engineTlsIn } from '../../../src/agents/registrator/target.ts'
import { variable } from '../cli/endpoints.ts'

/** The machine's own, and where the old registrator's documentation has it in a container. */
const DOCKER_SOCKETS = ['/var/run/docker.sock', '/tmp/docker.sock'] as const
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
  const isSocket = target.startsWith('/') || target.startsWith('unix:')
  // As for Docker's own tools any value counts, also 0.
  const asksForTls = !isSocket && variable('DOCKER_TLS_VERIFY') !== undefined
  return new Engine(
    target,
    asksForTls ? engineTlsIn(variable('DOCKER_CERT_PATH') ?? join(homedir(), '.docker')) : undefined,
  )
}
