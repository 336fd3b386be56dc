/** Starts a cluster with client and peer TLS, using the same flags for etcd and muster. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { TestAuthority, writePair } from '../tests/support/certificates.ts'
import { freePort } from '../tests/support/free-port.ts'
import { BenchCluster } from './cluster.ts'
import { type Contender, withFlags } from './contenders.ts'
import type { Workspace } from './workspace.ts'

export interface TlsCluster {
  /** Each member also has a plain HTTP port, which the benchmark uses to control it. */
  readonly cluster: BenchCluster
  /** The TLS client URLs, in the order of the members. */
  readonly endpoints: readonly string[]
  readonly ca: string
}

/** @param flagsFor Returns extra flags for a member, given its plain HTTP URL and its index. */
export async function startWithTls(
  base: Contender,
  workspace: Workspace,
  count: number,
  flagsFor: (url: string, at: number) => readonly string[] = () => [],
): Promise<TlsCluster> {
  const { certFile, keyFile, caFile, ca } = await createCertificates(workspace)
  const endpoints = await Promise.all(
    Array.from({ length: count }, async () => `https://127.0.0.1:${await freePort()}`),
  )
  const files = ['', 'peer-'].flatMap((side) => [`--${side}cert-file=${certFile}`, `--${side}key-file=${keyFile}`])
  const flags = [...files, `--peer-trusted-ca-file=${caFile}`, '--peer-client-cert-auth']
  const command: Contender['command'] = (options, nodeArgs) => {
    const at = Number(options.name.slice(1)) - 1
    const clientUrl = `${options.clientUrl},${endpoints[at]}`
    const peerUrl = options.peerUrl.replace('http:', 'https:')
    const initialCluster = options.initialCluster.replaceAll('http:', 'https:')
    const secure = withFlags(base, [...flags, ...flagsFor(options.clientUrl, at)])
    return secure.command({ ...options, clientUrl, peerUrl, initialCluster }, nodeArgs)
  }
  return { cluster: await BenchCluster.start({ ...base, command }, workspace, [], count), endpoints, ca }
}

export async function createCertificates(
  workspace: Workspace,
): Promise<Record<'certFile' | 'keyFile' | 'caFile' | 'ca', string>> {
  const folder = workspace.createFolder('tls')
  const testCa = new TestAuthority()
  const caFile = join(folder, 'ca.pem')
  writeFileSync(caFile, testCa.cert)
  return { ...(await writePair(folder, testCa.issue())), caFile, ca: testCa.cert }
}
