/** Which connections a lean client closes after a renewal. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { MusterClient } from '../../src/entry/client.ts'
import { NEVER_MS } from '../support/eventually.ts'

const AT_ONCE = 8
const ANSWER = JSON.stringify({ action: 'get', node: { key: '/a', value: '' }, index: 1, checksums: [0], failed: [] })

test('it keeps them through a burst of requests, and closes them after it', async () => {
  const [held, sockets] = [[], []]
  const server = createServer({ keepAliveTimeout: NEVER_MS }, (request, answer) =>
    request.method === 'GET' ? held.push(answer) : answer.end(ANSWER),
  )
  server.on('connection', (socket) => sockets.push(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const endpoints = [`http://127.0.0.1:${server.address().port}`]
  await using client = new MusterClient({
    endpoints,
    lean: true,
    syncMs: 0,
    timeoutMs: 60_000,
    connectionsMax: AT_ONCE + 1,
  })

  for (let round = 0; round < 3; round++) {
    const reads = Array.from({ length: AT_ONCE }, () => client.get('/a'))
    await expect.poll(() => held.length).toBe(AT_ONCE)
    await client.renew(['/a'], { ttl: 30 })
    for (const answer of held.splice(0)) answer.end(ANSWER)
    await Promise.all(reads)
  }
  expect(sockets).toHaveLength(AT_ONCE + 1)

  await client.renew(['/a'], { ttl: 30 })
  await expect.poll(() => sockets.filter(({ closed }) => !closed).length).toBeLessThan(2)
})
