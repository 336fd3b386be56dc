/** Decides whether a request may be sent again after an attempt has failed. */

/** RFC 9110, 9.2.2, and the safe method QUERY. */
const IDEMPOTENT_METHODS = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE', 'QUERY'])
/** A request that crashes an instance must not go on to crash all the others. */
const REPEATS_MAX = 1

/**
 * @param arrivals The attempts that may have reached an instance.
 * @param hasBody Bodies are streamed and not kept, so the first such attempt has consumed it.
 */
export function canRetry(method: string, hasBody: boolean, arrivals: number): boolean {
  return arrivals === 0 || (IDEMPOTENT_METHODS.has(method) && !hasBody && arrivals <= REPEATS_MAX)
}
