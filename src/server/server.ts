/**
 * What this process becomes: a member, or a proxy for others.
 *
 * Owns: the choice. The data directory decides once it holds either; else the options do, and a member that comes too late for
 * its discovery token becomes a proxy. Leaves to others: both of them (`member.ts`, `proxy/start-proxy.ts`).
 */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { Logger } from 'pino'
import { Database } from '../disk/database.ts'
import { StoreError } from '../store/errors.ts'
import { DiscoveryError } from './bootstrap/errors.ts'
import type { Config } from './config/config.ts'
import { isProxyDirectory } from './proxy/cluster-file.ts'
import type { MemberHome, Running } from './running.ts'
import { startMember } from './start/start-member.ts'

/**
 * Starts what options and data say.
 *
 * @param tell hears how far it is, while it takes long.
 * @throws Error with a `code` beginning `MUSTER_` and one sentence for the user.
 */
export async function start(config: Config, log: Logger, tell?: (sentence: string) => void): Promise<Running> {
  if (isProxyDirectory(config.dataDir)) {
    // Only who put them there knows which of the two is wanted.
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
    return await asMember(config, log, tell)
  } catch (error) {
    const isTooLate = error instanceof DiscoveryError && error.code === 'MUSTER_DISCOVERY_FULL'
    if (!isTooLate || config.discoveryFallback === 'exit') throw error
    log.warn('the cluster of the discovery token is full: falling back to a proxy for it')
    return startProxy(config, log, error.members)
  }
}

/**
 * Of a member of ours, or of etcd: the latter is refused by whoever opens it. A first start that failed leaves a database
 * behind that belongs to nobody yet. @throws StoreError when it cannot be opened.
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

/** Members never load the proxy's code. */
const startProxy: typeof import('./proxy/start-proxy.ts').startProxy = async (...parts) =>
  (await import('./proxy/start-proxy.ts')).startProxy(...parts)

async function asMember(config: Config, log: Logger, tell: MemberHome['tell']): Promise<Running> {
  const member = await startMember(config, log, { tell })
  return {
    ready: member.ready,
    finished: member.finished,
    stop: () => member.stop(),
    describe: () => {
      const serves = `clients at ${member.clientUrls.join(', ')} and members at ${member.peerUrls.join(', ')}`
      return `member "${config.name}" (${member.memberId}) of cluster ${member.clusterId} serves ${serves}`
    },
  }
}
