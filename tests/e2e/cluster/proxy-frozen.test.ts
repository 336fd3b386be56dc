/** A proxy whose member is frozen finds out by itself, though none of its clients waits long enough to make it fail. */
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { MUSTERD } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const CLIENT_MS_MAX = 3000

test('a watch is cut, and clients with a limit of 3 s are served again', async () => {
  const cluster = await startCluster()
  const url = `http://127.0.0.1:${await freePort()}`
  const words = ['--proxy=on', '--data-dir', await scratchDir(), '--listen-client-urls', url]
  const initialCluster = cluster.members[0]?.spec.initialCluster ?? ''
  const proxy = startChild(NODE, [
    MUSTERD,
    ...words,
    '--initial-cluster',
    initialCluster,
    '--proxy-refresh-interval=500',
  ])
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
  const frozen = cluster.members.find(({ spec }) => spec.name === name)
  frozen?.child.kill('SIGSTOP')
  try {
    await eventually('the watch to be cut', () => isCut)
    await eventually('a write through the proxy', async () => {
      const signal = AbortSignal.timeout(CLIENT_MS_MAX)
      const reply = await fetch(`${url}/v2/keys/k?value=v`, { method: 'PUT', signal }).catch(() => undefined)
      return reply?.ok === true
    })
    expect(proxy.stderr).toContain('a member fails its health checks')
  } finally {
    frozen?.child.kill('SIGCONT')
  }
})
