/**
 * Restricts the metrics port to `/metrics` and `/health`. That port often has no TLS and no firewall, so it must not expose the keys.
 */
import { sendNotFound } from '../response/send.ts'
import type { HttpListener } from '../routing/request-listener.ts'

export function metricsOnly(listener: HttpListener): HttpListener {
  return (request, response) => {
    const [path] = (request.url ?? '').split('?', 1)
    if (path === '/metrics' || path === '/health') listener(request, response)
    else sendNotFound(response)
  }
}
