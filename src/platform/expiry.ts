/** When to warn that a certificate or a token will expire. */

export const DAY_MS = 86_400_000

/** A validity period, as wall-clock times. */
export interface Lifetime {
  readonly fromMs: number
  readonly toMs: number
}

/**
 * The time from which to warn: when a fifth of the lifetime is left, since cert-manager and Vault renew when a third is left. The period is
 * capped at a month, but is at least a twentieth of the lifetime, because a very long-lived certificate is a CA and takes time to replace.
 */
export function expiryWarningStartMs({ fromMs, toMs }: Lifetime): number {
  const lifeMs = toMs - fromMs
  return toMs - Math.max(Math.min(lifeMs / 5, 30 * DAY_MS), lifeMs / 20)
}

/** A token that lasts a day or less is a user's login, and is meant to expire. */
export function isTokenExpiring(life: Lifetime, nowMs: number): boolean {
  return life.toMs - life.fromMs > DAY_MS && expiryWarningStartMs(life) <= nowMs && nowMs < life.toMs
}
