/**
 * Which version of the engine's API is spoken. Pure.
 *
 * Owns: choosing one that both sides know. An engine takes a path without a version for its newest, and a proxy before it may let
 * only those with one through.
 */

/** The newest that this was tried with. */
const NEWEST = '1.44'

/** The beginning of paths, as `/v1.44`; empty when the answer to `GET /version` tells none. */
export function versionPath(said: unknown): string {
  if (typeof said !== 'object' || said === null) return ''
  const { ApiVersion: max, MinAPIVersion: min } = said as {
    readonly ApiVersion?: unknown
    readonly MinAPIVersion?: unknown
  }
  if (!isVersion(max)) return ''
  const chosen = isOlder(max, NEWEST) ? max : isVersion(min) && isOlder(NEWEST, min) ? min : NEWEST
  return `/v${chosen}`
}

function isVersion(said: unknown): said is string {
  return typeof said === 'string' && /^\d{1,4}\.\d{1,4}$/.test(said)
}

function isOlder(one: string, other: string): boolean {
  const [[oneMajor = 0, oneMinor = 0], [otherMajor = 0, otherMinor = 0]] = [one, other].map((text) =>
    text.split('.').map(Number),
  ) as [number[], number[]]
  return oneMajor === otherMajor ? oneMinor < otherMinor : oneMajor < otherMajor
}
