/** Tests that a proxy detects a frozen member by itself, even though no client waits long enough for a request to that member to fail. */
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster } from '../../support/init-cluster.ts'

const CLIENT_MS_MAX = 3000

test('when its member freezes, a proxy closes open watches and serves clients with a 3 s timeout again', async () => {
  const { seats, startMembers, start } = await initCluster()
  const members = await startMembers()
  const url = `http://127.0.0.1:${await freePort()}`
  const flags = '--proxy=on --proxy-connection muster-cluster/admin/connection.json --proxy-refresh-interval=500'
  const proxy = start(`exec musterd ${flags} --data-dir proxy --listen-client-urls ${url}`)
  await proxy.untilOutput(/^musterd is ready: .*proxy/m)
  await eventually('the proxy to know all members', async () => {
    return (await (await fetch(`${url}/metrics`)).text()).includes('muster_proxy_endpoints 3\n')
  })
  const { name } = (await (await fetch(`${url}/v2/stats/self`)).json()) as { readonly name: string }
  const watch = await fetch(`${url}/v2/keys/k?wait=true`)
  let isCut = false
  watch.text().catch(() => {
    isCut = true
  })
  const frozen = members[seats.findIndex((seat) => seat.name === name)]
  frozen.kill('SIGSTOP')
  try {
    await eventually('the watch to be cut', () => isCut)
    await eventually('a write through the proxy', async () => {
      const signal = AbortSignal.timeout(CLIENT_MS_MAX)
      const reply = await fetch(`${url}/v2/keys/k?value=v`, { method: 'PUT', signal }).catch(() => undefined)
      return reply?.ok === true
    })
    expect(proxy.stderr).toContain('a member fails its health checks')
  } finally {
    frozen.kill('SIGCONT')
  }
})
