/**
 * The `Date` header, rendered once a second.
 *
 * It shows the cluster's time, as `expiration` does, so that clients may compare the two where the clock of this machine is wrong.
 */

let text = ''
let validUntilMs = 0
let aheadMs = 0

/** The cluster's time is so far ahead of this machine's clock. All servers of a process share that clock. */
export function correctDate(ms: number): void {
  if (ms === aheadMs) return
  aheadMs = ms
  validUntilMs = 0
}

/** The present second as HTTP writes dates. */
export function httpDate(): string {
  const nowMs = Date.now() + aheadMs
  if (nowMs >= validUntilMs || nowMs < validUntilMs - 1000) {
    text = new Date(nowMs).toUTCString()
    validUntilMs = nowMs - (nowMs % 1000) + 1000
  }
  return text
}
