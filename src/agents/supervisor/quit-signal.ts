/**
 * Takes a program out of service discovery around a signal that may or may not end it: SIGQUIT, or Ctrl-C.
 *
 * nginx and php-fpm close their ports and exit on SIGQUIT, so their addresses must be removed first. Java only prints a thread dump. So
 * instances that keep serving are listed again.
 */
import { pause } from '../../platform/backoff.ts'
import type { Agent } from '../register/agent.ts'
import { checkTcp } from '../register/checks/tcp-check.ts'
import type { Supervisor } from './supervisor.ts'

const QUIT_WAIT_MS = 5_000
const CONNECT_MS_MAX = 2_000

/** @param send Sends the signal, unless the terminal has. */
export async function unlistAroundSignal(supervisor: Supervisor, agent: Agent, send: () => void): Promise<void> {
  const instances = agent.undrainedInstances.filter(({ proto }) => proto === 'tcp')
  const release = new AbortController()
  await supervisor.keepUnlisted(release.signal)
  send()
  await pause(QUIT_WAIT_MS, supervisor.shutdownSignal)
  // If the supervisor has a health check, that check decides whether the program is listed again.
  if (supervisor.settings.check !== 'always' && !supervisor.shutdownSignal.aborted) {
    await Promise.allSettled(
      instances.map(async ({ name, id, host, port }) => {
        const { status } = await checkTcp(host, port, AbortSignal.timeout(CONNECT_MS_MAX))
        if (status === 'critical') await agent.drain(name, id, true)
      }),
    )
  }
  release.abort()
}
