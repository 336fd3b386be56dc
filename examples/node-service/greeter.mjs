/**
 * A service that registers itself while it runs.
 *
 * It uses any free port, because callers learn the port from the store. On SIGTERM it first removes itself from the store. For a moment
 * it still answers callers that have not noticed yet, and then it stops.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as wait } from 'node:timers/promises'
import { MusterClient } from 'musterd/client'

const server = createServer((_request, response) => response.end(`greetings from ${process.pid}\n`))
await once(server.listen(0), 'listening')

const client = new MusterClient({ endpoints: [process.env.MUSTER_ENDPOINTS ?? 'http://127.0.0.1:2379'] })
const registered = await client.register({
  name: 'greeter',
  host: '127.0.0.1',
  port: server.address().port,
  tags: ['example'],
  check: '/',
})
console.log(`process ${process.pid} is registered`)

process.once('SIGTERM', async () => {
  await registered.close()
  await wait(500)
  await client.close()
  server.close()
})
