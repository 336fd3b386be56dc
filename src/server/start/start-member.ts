/**
 * Starts a member. It reads the data while the rest of the program is imported, and then calls `member.ts`. If the start fails, it closes
 * what was opened.
 */

import type { Logger } from 'pino'
import { assertNotYarnPnp } from '../../platform/plug-n-play.ts'
import type { Config } from '../config/config.ts'
import type { FolderKeeper } from '../folder/folder-keeper.ts'
import type { MemberRuntimeOptions, RunningMember } from '../running.ts'
import { type MemberTls, openTls } from '../tls/member-tls.ts'
import { checkMemberSecurity } from '../tls/security-checks.ts'
import { type MemberData, openData } from './open-data.ts'
import { fileBudgetOf } from './open-files.ts'
import { StartupProgress } from './startup-progress.ts'

/**
 * Starts one member. Clients are served once it is `ready`.
 *
 * @throws Error with a `code` beginning `MUSTER_` and one sentence for the user, for example if the data directory is locked or foreign, a
 * port is in use, or the name is missing from the initial cluster.
 */
export async function startMember(
  config: Config,
  log: Logger,
  runtime: MemberRuntimeOptions = {},
): Promise<RunningMember> {
  assertNotYarnPnp()
  checkMemberSecurity(config)
  const fileBudget = fileBudgetOf(config)
  const folder = await openFolder(config, log)
  let tlsOpening: Promise<MemberTls> | undefined
  const tls = (): Promise<MemberTls> => {
    tlsOpening ??= openTls(config, log, folder)
    return tlsOpening
  }
  const startupProgress = new StartupProgress({
    config,
    log,
    fileBudget,
    tls,
    onProgress: runtime.onProgress,
    slowStartMs: runtime.slowStartMs,
  })
  let data: MemberData | undefined
  try {
    // Preload the module during the first disk calls. If this fails, so does the import below.
    setImmediate(() => void import('../member.ts').catch(() => {}))
    data = await openData(config, log, async () => (await tls()).peer, {
      signal: runtime.signal,
      onRowsRead: (...progress) => startupProgress.onRowsRead(...progress),
      onWaitingToJoin: (reason) => startupProgress.onWaitingToJoin(reason),
    })
    await folder?.bindTo(data.state.raft.identity.clusterId)
    const { assembleMember } = await import('../member.ts')
    startupProgress.onCatchingUp()
    return await assembleMember(data, { config, log, tls: await tls(), folder, fileBudget, runtime }, startupProgress)
  } catch (error) {
    await startupProgress.close()
    await folder?.close()
    await data?.disk.close()
    throw error
  }
}

async function openFolder({ folder, dataDir }: Config, log: Logger): Promise<FolderKeeper | undefined> {
  // Imported lazily, since it loads the TLS code.
  return folder === undefined
    ? undefined
    : new (await import('../folder/folder-keeper.ts')).FolderKeeper(folder, dataDir, log)
}
