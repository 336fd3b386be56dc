/**
 * Starts a member. It reads the data while the rest of the program is imported, and then calls `member.ts`. If the start fails, it closes
 * what was opened.
 */

import type { Logger } from 'pino'
import { refusePlugNPlay } from '../../platform/plug-n-play.ts'
import type { Config } from '../config/config.ts'
import type { MemberRuntimeOptions, RunningMember } from '../running.ts'
import { type MemberTls, openTls } from '../tls/member-tls.ts'
import { checkMemberProtection } from '../tls/protection.ts'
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
  refusePlugNPlay()
  checkMemberProtection(config)
  const fileBudget = fileBudgetOf(config)
  let opening: Promise<MemberTls> | undefined
  const tls = (): Promise<MemberTls> => {
    opening ??= openTls(config, log)
    return opening
  }
  const loading = new StartupProgress({
    config,
    log,
    fileBudget,
    tls,
    onProgress: runtime.onProgress,
    slowStartMs: runtime.longStartMs,
  })
  let data: MemberData | undefined
  try {
    // Preload the module during the first disk calls. If this fails, so does the import below.
    setImmediate(() => void import('../member.ts').catch(() => {}))
    data = await openData(config, log, async () => (await tls()).peer, {
      signal: runtime.signal,
      onRowsRead: (...progress) => loading.onRowsRead(...progress),
      waitForAdmission: (reason) => loading.waitForAdmission(reason),
    })
    const { assembleMember } = await import('../member.ts')
    loading.onCatchingUp()
    return await assembleMember(data, { config, log, tls: await tls(), fileBudget, runtime }, loading)
  } catch (error) {
    await loading.close()
    await data?.disk.close()
    throw error
  }
}
