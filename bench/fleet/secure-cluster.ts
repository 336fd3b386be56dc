/** Three members as a fleet has them: TLS for clients and between members, DNS, and 1 GiB each. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { issue } from '../../src/server/tls/issue.ts'
import { freePort } from '../../tests/support/free-port.ts'
import { Cluster } from '../cluster.ts'
import type { Contender } from '../contenders.ts'
import type { Workspace } from '../workspace.ts'

const DAY_MS = 86_400_000
export const MEMORY_BYTES = 2 ** 30

export interface SecureCluster {
  /** Each member also has a port without TLS, through which the benchmark steers it. */
  readonly cluster: Cluster
  readonly endpoints: readonly string[]
  readonly dnsPorts: readonly number[]
  readonly ca: string
}

/** @param flagsFor More flags for a member, by its URL without TLS. */
export async function startSecure(
  plain: Contender,
  workspace: Workspace,
  flagsFor: (url: string) => readonly string[] = () => [],
): Promise<SecureCluster> {
  const life = { curve: 'P-256', fromMs: Date.now() - DAY_MS, toMs: Date.now() + 365 * DAY_MS } as const
  const ca = await issue({ ...life, subject: ['commonName', 'bench'] })
  const leaf = { purposes: ['server', 'client'], hosts: ['127.0.0.1'] } as const
  const own = await issue({ ...life, subject: ['commonName', 'member'], leaf }, ca)
  const folder = workspace.folder('tls')
  const [caFile, ownFile] = [join(folder, 'ca.pem'), join(folder, 'member.pem')]
  writeFileSync(caFile, ca.cert)
  writeFileSync(ownFile, own.cert + own.key)
  const ports = await Promise.all(Array.from({ length: 6 }, freePort))
  const [endpoints, dnsPorts] = [ports.slice(0, 3).map((port) => `https://127.0.0.1:${port}`), ports.slice(3)]
  const command: Contender['command'] = (options, nodeArgs) => {
    const at = Number(options.name.slice(1)) - 1
    const [peerUrl = '', initialCluster = ''] = [options.peerUrl, options.initialCluster].map((text) =>
      text.replaceAll('http:', 'https:'),
    )
    const clientUrl = `${options.clientUrl},${endpoints[at]}`
    const { file, args } = plain.command({ ...options, clientUrl, peerUrl, initialCluster }, nodeArgs)
    const files = ['cert-file', 'key-file', 'peer-cert-file', 'peer-key-file'].map((flag) => `--${flag}=${ownFile}`)
    const more = [
      ...flagsFor(options.clientUrl),
      `--peer-trusted-ca-file=${caFile}`,
      '--peer-client-cert-auth',
      `--listen-dns=127.0.0.1:${dnsPorts[at]}`,
    ]
    return { file, args: [...args, ...files, ...more, `--memory-limit-bytes=${MEMORY_BYTES}`] }
  }
  return {
    cluster: await Cluster.start({ ...plain, command }, workspace),
    endpoints,
    dnsPorts,
    ca: ca.cert,
  }
}
