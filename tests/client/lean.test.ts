/** Tests how a client with the `lean` option reduces the load on the cluster once its renewals succeed. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { Members } from '../../src/client/cluster/members.ts'
import { EndpointSync } from '../../src/client/failover/endpoint-sync.ts'
import { Http } from '../../src/client/transport/http.ts'
import { sendWithRedirects } from '../../src/client/transport/transport.ts'

const URLS = ['http://a.test:1', 'http://b.test:1']
const ROUND_MS = 30_000

/** @param answer is awaited before each answer, and fails it by throwing. */
async function start(answer = async () => {}) {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] })
  const asked = []
  const text = JSON.stringify({ members: URLS.map((url) => ({ clientURLs: [url] })) })
  const headers = { 'x-etcd-cluster-id': 'c1', 'content-length': `${text.length}` }
  const send = (endpoint, { target }) =>
    sendWithRedirects(endpoint, target, async () => {
      asked.push(endpoint + target)
      await answer(endpoint + target)
      return { status: 200, headers, body: { text: async () => text } }
    })
  const options = { endpoints: URLS, order: 'given', lean: true }
  const http = new Http(options, () => ({ send, isNeverSent: () => false, close: async () => {} }))
  const sync = new EndpointSync(http, new Members(http), options)
  onTestFinished(async () => {
    sync.close()
    await http.close()
    vi.useRealTimers()
  })
  await vi.advanceTimersByTimeAsync(1000)
  http.streamSupport.recordAttempt(true)
  http.onRenewed(URLS[0], 30_000)
  const during = async (ms) => {
    asked.length = 0
    await vi.advanceTimersByTimeAsync(ms)
    return asked
  }
  return { http, during }
}

const slowly = async () => void vi.advanceTimersByTime(3000)

test('a lean client fetches the member list on only one sync in ten while an event stream is open', async () => {
  const { http, during } = await start()
  const endStream = http.acquireWatchSlot()
  expect(await during(10 * ROUND_MS)).toHaveLength(1)
  endStream()
  expect(await during(10 * ROUND_MS)).toHaveLength(10)
})

test('a lean client fetches the member list right after a failure only if all endpoints have failed', async () => {
  const { http, during } = await start()
  http.failOver(URLS[0], new Error('gone'))
  expect(await during(2000)).toEqual([])
  http.failOver(URLS[1], new Error('gone'))
  expect(await during(2000)).toHaveLength(1)
})

test.for([
  ['slowly does not move the client', slowly, URLS[0]],
  ['immediately moves the client', async () => {}, URLS[1]],
])(
  'only a fast watch failure makes a lean client fail over: a watch that fails %s to another member',
  async ([, wait, current]) => {
    const { http, during } = await start(async (url) => {
      if (url === `${URLS[0]}/watch`) throw (await wait()) ?? new Error('no connection')
    })
    const ended = http.open({ method: 'GET', target: '/watch', isWatch: true }).catch(() => {})
    await during(4000)
    expect(http.endpoints.current).toBe(current)
    await during(ROUND_MS)
    await ended
  },
)

test('a lean client does not return to its preferred member while that member responds slowly', async () => {
  let isCrowded = true
  const { http, during } = await start(async (url) => (isCrowded && url.endsWith('/health') ? slowly() : undefined))
  http.failOver(URLS[0], new Error('gone'))
  expect(await during(ROUND_MS + 4000)).toContain(`${URLS[0]}/health`)
  expect(http.endpoints.current).toBe(URLS[1])
  isCrowded = false
  await during(ROUND_MS)
  expect(http.endpoints.current).toBe(URLS[0])
})
