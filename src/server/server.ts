/**
 * Starts this process as a member or as a proxy.
 *
 * If the data directory already belongs to one of the two, that decides. Otherwise the options do. A member that finds the cluster of its
 * discovery token full becomes a proxy.
 */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { Logger } from 'pino'
import { Database } from '../disk/database.ts'
import { StoreError } from '../store/errors.ts'
import { DiscoveryError } from './bootstrap/errors.ts'
import type { Config } from './config/config.ts'
import { isProxyDirectory } from './proxy/cluster-file.ts'
import type { MemberRuntimeOptions, RunningServer } from './running.ts'
import { startMember } from './start/start-member.ts'

/**
 * Starts a member or a proxy, depending on the options and the data directory.
 *
 * @param onProgress receives progress messages during a slow startup.
 * @throws Error with a `code` beginning `MUSTER_` and one sentence for the user.
 */
export async function start(
  config: Config,
  log: Logger,
  onProgress?: (message: string) => void,
): Promise<RunningServer> {
  if (isProxyDirectory(config.dataDir)) {
    // With both kinds of data present, only the operator can decide which is intended.
    if (await isMemberDirectory(config.dataDir)) {
      throw new StoreError(
        'MUSTER_DATA_DIR_UNUSABLE',
        `cannot use "${config.dataDir}" as data directory: it holds data of a member and of a proxy. Move its folder proxy away to start the member`,
      )
    }
    if (config.proxy === 'off') log.warn('the data directory is that of a proxy: starting as a proxy')
    return startProxy(config, log)
  }
  if (config.proxy !== 'off') {
    if (!(await isMemberDirectory(config.dataDir))) return startProxy(config, log)
    if (config.proxy === 'readonly') {
      throw new StoreError(
        'MUSTER_DATA_DIR_UNUSABLE',
        `cannot use "${config.dataDir}" for a read-only proxy: it holds the data of a member, which would accept writes. Use another --data-dir, or leave out --proxy`,
      )
    }
    log.warn('--proxy is ignored: the data directory is that of a member')
  }
  try {
    return await runMember(config, log, onProgress)
  } catch (error) {
    const isClusterFull = error instanceof DiscoveryError && error.code === 'MUSTER_DISCOVERY_FULL'
    if (!isClusterFull || config.discoveryFallback === 'exit') throw error
    log.warn('the cluster of the discovery token is full: falling back to a proxy for it')
    return startProxy(config, log, error.members)
  }
}

/**
 * Whether the directory holds the data of a muster or etcd member. etcd data are rejected later, when the directory is opened. A failed
 * first start leaves a database without an identity, which does not count. @throws StoreError if the database cannot be opened.
 */
async function isMemberDirectory(dataDir: string): Promise<boolean> {
  if (existsSync(join(dataDir, 'member'))) return true
  if (!existsSync(join(dataDir, 'db'))) return false
  const disk = await Database.open(resolve(dataDir))
  try {
    return disk.metadata.identity !== undefined
  } finally {
    await disk.close()
  }
}

/** Imports the proxy lazily, so that members never load its code. */
const startProxy: typeof import('./proxy/start-proxy.ts').startProxy = async (...args) =>
  (await import('./proxy/start-proxy.ts')).startProxy(...args)

async function runMember(
  config: Config,
  log: Logger,
  onProgress: MemberRuntimeOptions['onProgress'],
): Promise<RunningServer> {
  const member = await startMember(config, log, { onProgress })
  return {
    ready: member.ready,
    finished: member.finished,
    drain: () => member.drain(),
    stop: () => member.stop(),
    describe: () => {
      const addresses = `clients at ${member.clientUrls.join(', ')} and members at ${member.peerUrls.join(', ')}`
      return `member "${config.name}" (${member.memberId}) of cluster ${member.clusterId} serves ${addresses}`
    },
  }
}
