/** Tests that a watch does not keep the process alive when its consumer reads one event and then abandons it. */
import type { ServerResponse } from 'node:http'
import { expect, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { startOdd, startRig } from '../support/odd-server.ts'
import { startChild } from '../support/scratch.ts'

const CLIENT = new URL('../../src/client/client.ts', import.meta.url).href

const ENDS = ['await client.close()', 'over.abort()']

/** Runs a program that takes the first event from that index on, and then does the rest. */
async function expectExit(url: string, from: number, rest: string) {
  const program = `
    import { MusterClient } from ${JSON.stringify(CLIENT)}
    const client = new MusterClient({ endpoints: ['${url}'] })
    const over = new AbortController()
    const { value } = await client.watch('/a', { from: ${from}, signal: over.signal }).next()
    console.log(value.kind)
    ${rest}`
  const child = startChild(NODE, ['--input-type=module', '--eval', program])
  expect(await child.exited).toMatchObject({ code: 0 })
  expect(child.stdout).toBe('event\n')
}

test.each(ENDS)('a process with an abandoned watch exits after %s', async (end) => {
  const { client, url } = await startRig()
  const { index } = await client.set('/a', '1')
  await expectExit(url, index, end)
})

test.each(ENDS)(
  'the process exits after %s when the server has ended the stream and events are unread',
  async (end) => {
    const node = (index: number) => ({ key: '/a', value: '1', modifiedIndex: index, createdIndex: index })
    const line = (index: number) => `${JSON.stringify({ index, events: [{ action: 'set', node: node(index) }] })}\n`
    let stream: ServerResponse
    const { url } = await startOdd(
      (request, response) => {
        // The short keep-alive makes the client close the stream's connection as soon as it has received the end.
        if (request.url === '/v2/keys/end') {
          stream.socket.once('close', () => response.end(JSON.stringify({ action: 'get', node: node(2) })))
          stream.end(line(2))
        } else if (request.url.startsWith('/muster/v1/events')) {
          stream = response.writeHead(200, { 'x-etcd-index': 2, 'x-etcd-cluster-id': 'abc', 'keep-alive': 'timeout=1' })
          stream.write(line(1))
        } else response.writeHead(404).end()
      },
      { hasStreams: true },
    )
    await expectExit(url, 1, `await client.get('/end'); ${end}`)
  },
)
