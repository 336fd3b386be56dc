/** A server with two ways to fail: it exits if POOL is no number, and answers 503 if it does not know DATABASE. /slow takes two seconds. */
import { createServer } from 'node:http'

const { GREETING, POOL, DATABASE } = process.env
const [host, port] = process.env.MUSTER_SERVICE_ADDRESS.split(':')

console.log(`${port} starts with ${GREETING} ${POOL} ${DATABASE}`)
if (!/^\d+$/.test(POOL)) {
  console.error('POOL must be a number')
  process.exit(1)
}

const server = createServer(({ url }, response) => {
  if (!['db1', 'db2'].includes(DATABASE)) return void response.writeHead(503).end('no such database')
  response.flushHeaders()
  setTimeout(() => response.end(`${GREETING} from ${port}\n`), url === '/slow' ? 2000 : 0)
}).listen(Number(port), host)

// As with many servers, a second signal ends it at once.
process.once('SIGTERM', () => {
  server.close()
  setInterval(() => server.closeIdleConnections(), 100).unref()
})
