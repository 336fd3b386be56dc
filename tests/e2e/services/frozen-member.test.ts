/** Tests an agent and a watcher whose member is frozen, in a cluster with TLS and tokens. */
import { expect, test } from 'vitest'
import { eventually, NEVER_MS } from '../../support/eventually.ts'
import { initCluster } from '../../support/init-cluster.ts'

test('when their member freezes, an agent deregisters through another member and a watcher still gets the event', async () => {
  const { seats, startMembers, healthy, connect, start } = await initCluster()
  const members = await startMembers()
  await healthy()
  const { name: leader } = JSON.parse((await connect().request('GET', '/v2/members/leader')).text)
  const at = seats.findIndex(({ name }) => name !== leader)
  const { url } = seats[at]
  const agent = start(`exec muster --endpoints ${url} register web --host 127.0.0.1 --port 80 --id a --ttl 3600`)
  const { index } = await eventually('the instance', () => connect().get('/services/web/a'))
  // It starts after the agent, so the agent knows the other members when this one does.
  const watcher = connect(undefined, { endpoints: [url], findEndpoints: undefined, leaderLookMs: 0 })
  const removal = watcher.watch('/services/web/a', { from: index + 1, pollMs: NEVER_MS }).next()
  await eventually('all members to be known', () => watcher.endpoints.length === 3 && watcher.hasStreams)

  members[at].kill('SIGSTOP')
  try {
    agent.kill('SIGTERM')
    expect((await agent.exited).code).toBe(0)
    expect((await removal).value.event.action).toBe('compareAndDelete')
  } finally {
    members[at].kill('SIGCONT')
  }
})
