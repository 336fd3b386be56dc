/**
 * Checks that `--name`, `--initial-advertise-peer-urls` and `--initial-cluster` agree at the first start of a member.
 *
 * These checks are separate from `checks.ts`, because a member with data ignores these options.
 */
import { CodedError } from '../../platform/coded-error.ts'
import type { Config, ConfigEndpoint } from './config.ts'

export type BootstrapCode = 'MUSTER_NAME_NOT_IN_CLUSTER' | 'MUSTER_PEER_URLS_MISMATCH' | 'MUSTER_PEER_URL_DUPLICATE'

/** The options of a first start contradict each other. */
export class BootstrapError extends CodedError<BootstrapCode> {
  override readonly name = 'BootstrapError'
}

/** Call before the first start of a member without data. Throws a BootstrapError with one sentence. */
export function checkBootstrap(config: Config): void {
  const { name, initialCluster, initialAdvertisePeerUrls } = config
  if (initialCluster.length === 0) {
    throw new BootstrapError(
      'MUSTER_NAME_NOT_IN_CLUSTER',
      '--initial-cluster is given and names no member: a variable behind it may be empty. Name all members, or leave it out to begin a cluster of one',
    )
  }
  const self = initialCluster.find((member) => member.name === name)
  if (self === undefined) {
    throw new BootstrapError(
      'MUSTER_NAME_NOT_IN_CLUSTER',
      `couldn't find local name "${name}" in the initial cluster configuration`,
    )
  }

  const all = initialCluster.flatMap((member) => member.peerUrls.map(normalizeUrl))
  if (new Set(all).size !== all.length) {
    const text = initialCluster
      .flatMap((member) => member.peerUrls.map((url) => `${member.name}=${url.href}`))
      .join(',')
    throw new BootstrapError('MUSTER_PEER_URL_DUPLICATE', `initial cluster ${text} has duplicate url`)
  }

  const advertised = initialAdvertisePeerUrls.map((url) => url.href).join(',')
  const unadvertised = findMissing(self.peerUrls, initialAdvertisePeerUrls)
  if (unadvertised !== undefined) {
    throw new BootstrapError(
      'MUSTER_PEER_URLS_MISMATCH',
      `--initial-cluster has ${name}=${unadvertised.href} but missing from --initial-advertise-peer-urls=${advertised}`,
    )
  }
  const unlisted = findMissing(initialAdvertisePeerUrls, self.peerUrls)
  if (unlisted !== undefined) {
    const listed = self.peerUrls.map((url) => `${name}=${url.href}`).join(',')
    throw new BootstrapError(
      'MUSTER_PEER_URLS_MISMATCH',
      `--initial-advertise-peer-urls has ${unlisted.href} but missing from --initial-cluster=${listed}`,
    )
  }
}

function findMissing(
  wanted: readonly ConfigEndpoint[],
  present: readonly ConfigEndpoint[],
): ConfigEndpoint | undefined {
  const known = new Set(present.map(normalizeUrl))
  return wanted.find((url) => !known.has(normalizeUrl(url)))
}

/** Host names are compared as written, except for `localhost`. Resolving them would make startup depend on DNS. */
function normalizeUrl(url: ConfigEndpoint): string {
  const host = url.host.toLowerCase()
  return `${url.protocol}://${host === 'localhost' ? '127.0.0.1' : host}:${url.port}`
}
