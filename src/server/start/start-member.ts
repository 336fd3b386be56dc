/**
 * The start of a member, up to the moment when its data are read.
 *
 * Owns: loading the rest of the program meanwhile, and closing what a failed start has opened. Leaves to others: the data
 * (`open-data.ts`), everything that runs (`member.ts`).
 */

import type { Logger } from 'pino'
import { refusePlugNPlay } from '../../platform/plug-n-play.ts'
import type { Config } from '../config/config.ts'
import type { Member, MemberHome } from '../running.ts'
import { type MemberTls, openTls } from '../tls/member-tls.ts'
import { checkMemberProtection } from '../tls/protection.ts'
import { Loading } from './loading.ts'
import { type MemberData, openData } from './open-data.ts'
import { shareOf } from './open-files.ts'

/**
 * Starts one member. Clients are served once it is `ready`.
 *
 * @throws Error with a `code` beginning `MUSTER_` and one sentence for the user: the data directory is locked or foreign, a
 * port is taken, the name is missing in the initial cluster.
 */
export async function startMember(config: Config, log: Logger, home: MemberHome = {}): Promise<Member> {
  refusePlugNPlay()
  checkMemberProtection(config)
  const share = shareOf(config)
  let opening: Promise<MemberTls> | undefined
  const tls = (): Promise<MemberTls> => {
    opening ??= openTls(config, log)
    return opening
  }
  const loading = new Loading({ config, log, share, tls, tell: home.tell, longMs: home.longStartMs })
  let data: MemberData | undefined
  try {
    // Beside the first calls to the disk. If it fails, so does the import below.
    setImmediate(() => void import('../member.ts').catch(() => {}))
    data = await openData(config, log, async () => (await tls()).peer, {
      signal: home.signal,
      read: (...progress) => loading.read(...progress),
      waitForAdmission: (reason) => loading.waitForAdmission(reason),
    })
    const { startOn } = await import('../member.ts')
    loading.catchUp()
    return await startOn(data, { config, log, tls: await tls(), share, home }, loading)
  } catch (error) {
    await loading.close()
    await data?.disk.close()
    throw error
  }
}
