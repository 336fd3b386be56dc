/**
 * SIGQUIT for a program that is listed.
 *
 * nginx and php-fpm close their ports on it and end, so their addresses have to go first. Java only prints its threads. So the instances
 * that go on serving are put back.
 */
import { pause } from '../../platform/backoff.ts'
import type { Agent } from '../register/agent.ts'
import { checkTcp } from '../register/checks/tcp-check.ts'
import type { Supervisor } from './supervisor.ts'

const SURVIVED_MS = 5_000
const CONNECT_MS_MAX = 2_000

export async function passOnQuit(supervisor: Supervisor, agent: Agent): Promise<void> {
  const instances = agent.undrained.filter(({ proto }) => proto === 'tcp')
  const release = new AbortController()
  await supervisor.hold(release.signal)
  supervisor.pass('SIGQUIT')
  await pause(SURVIVED_MS, supervisor.ending)
  // Where the supervisor has a check, that decides.
  if (supervisor.settings.check !== 'always' && !supervisor.ending.aborted) {
    await Promise.allSettled(
      instances.map(async ({ name, id, host, port }) => {
        const { status } = await checkTcp(host, port, AbortSignal.timeout(CONNECT_MS_MAX))
        if (status === 'critical') await agent.drain(name, id, true)
      }),
    )
  }
  release.abort()
}
