/**
 * The `Date` header, rendered once a second.
 *
 * It shows the cluster's time, as `expiration` does, so that clients may compare the two where the clock of this machine is wrong.
 */

let text = ''
let validUntilMs = 0
let aheadMs = 0

/** Sets how far the cluster's time is ahead of this machine's clock. The offset applies to all servers in the process. */
export function setClockOffset(ms: number): void {
  if (ms === aheadMs) return
  aheadMs = ms
  validUntilMs = 0
}

/** Returns the current time as an HTTP date. */
export function httpDate(): string {
  const nowMs = Date.now() + aheadMs
  if (nowMs >= validUntilMs || nowMs < validUntilMs - 1000) {
    text = new Date(nowMs).toUTCString()
    validUntilMs = nowMs - (nowMs % 1000) + 1000
  }
  return text
}
