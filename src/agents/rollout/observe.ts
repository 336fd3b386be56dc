/** Whether a program comes up, and stays up and healthy. */
import { pause } from '../../platform/backoff.ts'
import type { Check } from '../register/checks/check.ts'
import { Checker } from '../register/checks/checker.ts'
import { Semaphore } from '../register/semaphore.ts'
import type { Supervised } from '../render/supervised.ts'

/** How often the command and the checker are asked. Neither costs anything. */
const LOOK_MS = 25

export interface Health {
  readonly command: Pick<Supervised, 'downStatus'> | undefined
  readonly check: Check | undefined
  /** How long the check may take to pass for the first time. */
  readonly startMs: number
}

/** @returns why it has failed; undefined: it has not, or the signal has aborted. */
export async function observe(health: Health, forMs: number, signal: AbortSignal): Promise<string | undefined> {
  // Once more at the end: after a reload by signal, the first check may have seen the old configuration, and may have been the only one.
  return (await healthyFor(health, forMs, signal)) ?? (signal.aborted ? undefined : healthyFor(health, 0, signal))
}

async function healthyFor(
  { command, check, startMs }: Health,
  forMs: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const beganMs = performance.now()
  let healthyMs = check === undefined ? beganMs : undefined
  let hasFallen = false
  let output = 'no answer yet'
  const checker =
    check &&
    new Checker(check, new Semaphore(1), (result) => {
      output = result.output
      if (result.status !== 'critical') healthyMs ??= performance.now()
      else if (healthyMs !== undefined) hasFallen = true
    })
  try {
    for (; !signal.aborted; await pause(LOOK_MS, signal)) {
      const nowMs = performance.now()
      if (command?.downStatus !== undefined) return `the program exited with status ${command.downStatus}`
      if (hasFallen) return `the health check failed: ${output}`
      if (healthyMs === undefined && nowMs >= beganMs + startMs)
        return `the health check did not pass within ${startMs / 1000} s: ${output}`
      if (healthyMs !== undefined && nowMs >= healthyMs + forMs) break
    }
    return undefined
  } finally {
    await checker?.close()
  }
}
