/**
 * A small web service for the examples. It answers with its name and process id, and at `/metrics` with a count for Prometheus.
 *
 * `muster run` or `muster register` tells it the port. On SIGTERM it accepts no new connections, completes its current answers and exits.
 */
import { createServer } from 'node:http'

const port = Number(process.env.MUSTER_SERVICE_PORT ?? process.argv[2] ?? 8080)
const name = process.env.MUSTER_SERVICE_ID ?? process.env.HOSTNAME ?? 'web'

let requests = 0
const server = createServer((request, response) => {
  requests += 1
  response.setHeader('Content-Type', 'text/plain')
  response.end(request.url === '/metrics' ? `web_requests_total ${requests}\n` : `${name} ${process.pid}\n`)
})
server.listen(port)
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => server.close())
