/** Starts three members configured for a large fleet of agents: client and peer TLS, DNS, and 1 GiB of memory each. */
import { freePort } from '../../tests/support/free-port.ts'
import type { Contender } from '../contenders.ts'
import { startWithTls, type TlsCluster } from '../tls-cluster.ts'
import type { Workspace } from '../workspace.ts'

const MEMORY_BYTES = 2 ** 30

export interface SecureCluster extends TlsCluster {
  readonly dnsPorts: readonly number[]
}

/** @param flagsFor Returns extra flags for a member, given its plain HTTP URL. */
export async function startSecureCluster(
  base: Contender,
  workspace: Workspace,
  flagsFor: (url: string) => readonly string[] = () => [],
): Promise<SecureCluster> {
  const dnsPorts = await Promise.all(Array.from({ length: 3 }, freePort))
  const started = await startWithTls(base, workspace, dnsPorts.length, (url, at) => [
    ...flagsFor(url),
    `--listen-dns=127.0.0.1:${dnsPorts[at]}`,
    `--memory-limit-bytes=${MEMORY_BYTES}`,
  ])
  return { ...started, dnsPorts }
}
