/**
 * Tests that a revoked token cannot be used through a real member that lags behind, and that a 1.3.0 cluster gains this protection through
 * a rolling upgrade.
 */
import { expect, test } from 'vitest'
import { hashToken, tokenIdOf } from '../../../src/auth/token-text.ts'
import { eventually } from '../../support/eventually.ts'
import { keepWriting } from '../../support/keep-writing.ts'
import { NEW, startReleasedCluster } from '../../support/released-cluster.ts'
import { startSeveredCluster } from '../../support/severed-cluster.ts'

const FENCED = /features of release 2.0.0 are enabled/

test('a lagging member rejects writes and quorum reads with a revoked token, but serves valid tokens', async () => {
  const { cluster, wire } = await startSeveredCluster()
  const [m1, , m3] = cluster.urls
  const send = (authorization, url, method, body) =>
    fetch(url, { method, headers: { authorization, 'content-type': 'application/json' }, body })
  const asRoot = (method, path, body) => send(`Basic ${btoa('root:pw')}`, m1 + path, method, JSON.stringify(body))
  await asRoot('PUT', '/v2/auth/users/root', { user: 'root', password: 'pw' })
  await asRoot('PUT', '/v2/auth/enable')
  const issue = async () => (await asRoot('POST', '/muster/v1/tokens', { user: 'root' })).json()
  const [revoked, valid] = [await issue(), await issue()]
  const atThird = ({ token }, method, target) => send(`Bearer ${token}`, `${m3}/v2/keys${target}`, method)
  await eventually('the third to be a follower', async () => {
    if ((await (await fetch(`${m3}/v2/stats/self`)).json()).state === 'StateFollower') return true
    await asRoot('POST', '/muster/v1/leader', {})
    return false
  })
  expect((await atThird(valid, 'PUT', '/db?value=before')).status).toBe(201)

  wire.stall()
  expect((await asRoot('DELETE', `/muster/v1/tokens/${revoked.id}`)).status).toBe(200)
  expect((await atThird(revoked, 'GET', '/db')).status, 'it still admits the token').toBe(200)
  const late = [atThird(revoked, 'PUT', '/db?value=after'), atThird(revoked, 'GET', '/db?quorum=true')]
  const unrelated = atThird(valid, 'PUT', '/other?value=1')
  await eventually('the forwarded write', async () => (await asRoot('GET', '/v2/keys/other')).ok)
  wire.resume()

  expect((await Promise.all([...late, unrelated])).map(({ status }) => status)).toEqual([401, 401, 201])
  expect((await (await asRoot('GET', '/v2/keys/db?quorum=true')).json()).node.value).toBe('before')
})

test('no write fails during a rolling upgrade of a 1.3.0 cluster with TLS and tokens', {
  timeout: 240_000,
}, async () => {
  const site = await startReleasedCluster()
  const { old, members, restart, run } = site
  await site.healthy()
  const endWrites = keepWriting(site.connect(), '/writes')
  const rotateToken = async () => {
    const [token] = /muster_\w{48}/.exec(await run('muster token add root'))
    await run(`muster token revoke ${tokenIdOf(hashToken(token))}`)
  }
  const [first, second, last] = await site.leaderLast()
  // The first member can go back for as long as another still runs 1.3.0.
  for (const [name, release] of [
    [first, NEW],
    [second, NEW],
    [first, old],
    [last, NEW],
  ]) {
    await restart(name, release)
    await rotateToken()
  }
  expect([...members.values()].map(({ stderr }) => stderr).join()).not.toMatch(FENCED)
  await restart(first, NEW)
  await members.get(last).untilOutput(FENCED)
  await rotateToken()
  await endWrites(5)
  await site.healthy()
})
