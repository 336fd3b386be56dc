/**
 * Negotiates the API version of the container engine (Docker or Podman).
 *
 * An engine treats a path without a version as its newest API, but a proxy in front of it may allow only paths with a version.
 */

/** The newest API version that this code was tested with. */
const NEWEST = '1.44'

/** Returns the path prefix, such as `/v1.44`, for a response to `GET /version`. Empty if the response has no valid version. */
export function versionPath(json: unknown): string {
  if (typeof json !== 'object' || json === null) return ''
  const { ApiVersion: max, MinAPIVersion: min } = json as {
    readonly ApiVersion?: unknown
    readonly MinAPIVersion?: unknown
  }
  if (!isVersion(max)) return ''
  const chosen = isOlder(max, NEWEST) ? max : isVersion(min) && isOlder(NEWEST, min) ? min : NEWEST
  return `/v${chosen}`
}

function isVersion(value: unknown): value is string {
  return typeof value === 'string' && /^\d{1,4}\.\d{1,4}$/.test(value)
}

function isOlder(one: string, other: string): boolean {
  const [[oneMajor = 0, oneMinor = 0], [otherMajor = 0, otherMinor = 0]] = [one, other].map((text) =>
    text.split('.').map(Number),
  ) as [number[], number[]]
  return oneMajor === otherMajor ? oneMinor < otherMinor : oneMajor < otherMajor
}
