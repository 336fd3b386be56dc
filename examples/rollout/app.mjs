/** A server with two ways to fail: it exits if POOL is no number, and answers 503 if it does not know DATABASE. */
import { createServer } from 'node:http'

const { GREETING, POOL, DATABASE } = process.env
const [host, port] = process.argv[2].split(':')

console.log(`${port} starts with ${GREETING} ${POOL} ${DATABASE}`)
if (!/^\d+$/.test(POOL)) {
  console.error('POOL must be a number')
  process.exit(1)
}

const server = createServer((_request, response) => {
  if (['db1', 'db2'].includes(DATABASE)) response.end(`${GREETING} from ${port}\n`)
  else response.writeHead(503).end('no such database\n')
}).listen(Number(port), host)

process.on('SIGTERM', () => server.close())
