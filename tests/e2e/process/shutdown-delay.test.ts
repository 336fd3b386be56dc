/** Tests `--shutdown-delay`: after SIGTERM a server keeps serving, and sends its clients elsewhere. */
import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { planThree } from '../../support/comebacks.ts'
import { eventually } from '../../support/eventually.ts'

async function send(agent, url, method = 'GET') {
  const sent = request(url, { agent, method }).end()
  const [response] = await once(sent, 'response')
  const text = Buffer.concat(await response.toArray()).toString()
  return { status: response.statusCode, text, isReused: sent.reusedSocket, connection: response.headers.connection }
}

/** A member, and a proxy for it. The one that `delayed` names has the option. */
async function startServers(delayed, delay) {
  const { members, again } = await planThree()
  const initialCluster = `a=http://127.0.0.1:${members[0].spec.peerPort}`
  const argsOf = (kind) => (kind === delayed ? [`--shutdown-delay=${delay}`] : [])
  const member = again(members[0], { initialCluster, args: argsOf('member') })
  const proxy = again(members[1], { initialCluster, args: ['--proxy=on', ...argsOf('proxy')] })
  await member.start()
  if (delayed === 'proxy') await proxy.start()
  return { member, proxy }[delayed]
}

test.each(['member', 'proxy'])(
  'a stopping %s answers on its idle connections, and says that it closes them',
  async (kind) => {
    const server = await startServers(kind, '5m')
    // The first path takes a member's fast path, and the second does not.
    const callers = [`${server.url}/v2/keys/k?value=v`, `${server.url}/v2/members`].map((url, at) => {
      const agent = new Agent({ keepAlive: true })
      onTestFinished(() => agent.destroy())
      return () => send(agent, url, at === 0 ? 'PUT' : 'GET')
    })
    for (const call of callers) expect((await call()).connection).not.toBe('close')
    server.child.kill('SIGTERM')
    await server.child.untilOutput(/stopping/)
    for (const call of callers) {
      expect(await call()).toMatchObject({ status: 200, isReused: true, connection: 'close' })
      expect(await call()).toMatchObject({ status: 200, isReused: false, connection: 'close' })
    }
  },
)

test('a member fails /health during the delay, and then exits with status 0', async () => {
  const waiting = await startServers('member', '5m')
  waiting.child.kill('SIGTERM')
  await eventually('a failing /health', async () => (await send(false, `${waiting.url}/health`)).status === 503)
  expect(JSON.parse((await send(false, `${waiting.url}/health`)).text)).toEqual({ health: 'false', reason: 'STOPPING' })
  expect((await (await startServers('member', '50ms')).terminate()).code).toBe(0)
})
