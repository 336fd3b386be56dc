/** Keeps systemd informed about a supervised program, so that muster's timeouts count and not the unit's. */
import process from 'node:process'
import type { AgentLog } from '../../../src/agents/log.ts'
import type { Agent } from '../../../src/agents/register/agent.ts'
import type { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { TIMER_MS_MAX } from '../../../src/platform/sleeper.ts'
import { findServiceManager } from '../../../src/platform/supervisor/systemd-notify.ts'

/** Added to each timeout, for the work that follows it. */
const MARGIN_MS = 15_000

/**
 * @param readyAgent Given if this process reports readiness, and not the program. `systemctl restart` then returns once the instance is
 * serving again, and a deployment can move on to the next.
 */
export async function notifySystemd(
  supervisor: Supervisor,
  readyAgent: Agent | undefined,
  log: AgentLog,
): Promise<void> {
  const { NOTIFY_SOCKET } = process.env
  // The watchdog belongs to the process that reports readiness.
  const manager = await findServiceManager(readyAgent === undefined ? { NOTIFY_SOCKET } : process.env)
  if (manager === undefined) return
  const { settings, shutdownSignal } = supervisor
  // Where a command has no timeout of its own, the unit's still counts. An extension never shortens it.
  const extend = (state: string, ...timeoutsMs: readonly number[]): void => {
    const ms = timeoutsMs.filter(Number.isFinite).reduce((sum, one) => sum + one, MARGIN_MS)
    manager.notify(`${state}\nEXTEND_TIMEOUT_USEC=${Math.ceil(ms) * 1000}`)
  }
  shutdownSignal.addEventListener('abort', () =>
    extend('STATUS=stopping the program', settings.unlistTimeoutMs, settings.lingerMs, settings.killTimeoutMs),
  )
  if (readyAgent === undefined) return
  const limitMs = Math.min(supervisor.startLimitMs, TIMER_MS_MAX)
  let lateTimer: NodeJS.Timeout | undefined
  const onStart = (): void => {
    extend('STATUS=waiting for the check to pass', limitMs, settings.unlistTimeoutMs)
    clearTimeout(lateTimer)
    lateTimer = setTimeout(() => {
      log.warn(
        {},
        'the check has not passed in time, and systemd may end the start: if the program needs longer, raise --start-timeout',
      )
    }, limitMs).unref()
  }
  supervisor.on('start', onStart)
  await supervisor.waitUntilListed()
  supervisor.off('start', onStart)
  clearTimeout(lateTimer)
  await Promise.race([readyAgent.untilStored().catch(() => {}), pause(settings.unlistTimeoutMs, shutdownSignal)])
  if (!shutdownSignal.aborted) manager.notify('READY=1\nSTATUS=running')
}
