/** When to warn that a certificate or a token will expire. */

export const DAY_MS = 86_400_000

/** Wall times. */
export interface Lifetime {
  readonly fromMs: number
  readonly toMs: number
}

/**
 * A fifth of the lifetime before its end, since cert-manager and Vault renew when a third is left. A month is enough for what lasts a
 * year. What lasts much longer is a CA, which takes time to replace, and gets a twentieth.
 */
export function warningFromMs({ fromMs, toMs }: Lifetime): number {
  const lifeMs = toMs - fromMs
  return toMs - Math.max(Math.min(lifeMs / 5, 30 * DAY_MS), lifeMs / 20)
}

/** A token for a day or less is somebody's login, and is meant to expire. */
export function isTokenExpiring(life: Lifetime, nowMs: number): boolean {
  return life.toMs - life.fromMs > DAY_MS && warningFromMs(life) <= nowMs && nowMs < life.toMs
}
