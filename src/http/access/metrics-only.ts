/**
 * What the metrics port serves. It often has no TLS and no firewall, so whoever reaches it must not reach the keys.
 */
import { sendNotFound } from '../response/send.ts'
import type { Listener } from '../routing/request-listener.ts'

export function metricsOnly(listener: Listener): Listener {
  return (request, response) => {
    const [path] = (request.url ?? '').split('?', 1)
    if (path === '/metrics' || path === '/health') listener(request, response)
    else sendNotFound(response)
  }
}
