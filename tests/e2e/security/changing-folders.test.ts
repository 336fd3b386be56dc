/**
 * Tests that `muster init` reconfigures a running cluster: changing its members, replacing its CAs, and moving from plain HTTP to TLS with
 * authentication.
 */
import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { MusterClient } from '../../../src/entry/client.ts'
import { issueCertificate } from '../../../src/server/tls/issue.ts'
import { isEtcdInstalled } from '../../support/etcd.ts'
import { startEtcdCluster } from '../../support/etcd-cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { initCluster, seatOf, stop } from '../../support/init-cluster.ts'
import { keepWriting } from '../../support/keep-writing.ts'
import { commandBlocks } from '../../support/page-blocks.ts'
import { visit } from '../../support/tls-rig.ts'

const DAY_MS = 86_400_000
const CA = '-addext keyUsage=critical,keyCertSign -nodes -days 900'
const EC = 'ec -pkeyopt ec_paramgen_curve:P-384'

const opens = async ({ peerPort }, pem) =>
  (await visit(peerPort, { cert: pem, key: pem, rejectUnauthorized: false })).body !== ''

test('a member can be moved, removed and re-added, after which its old certificates are rejected', async () => {
  const { run, read, refusal, describe, startMembers, healthy, seats } = await initCluster()
  const [, , c] = await startMembers()
  const [first, moved] = [read('muster-cluster/c/peer.pem'), await seatOf('c')]
  describe(/ {2}c:\n( {4}.*\n)+/, '')
  expect(await refusal('muster init')).toContain('muster init --remove c')
  const entry = `members:\n  c: { host: localhost, client-port: ${moved.port}, peer-port: ${moved.peerPort} }\n`
  describe('members:\n', entry)
  await run('muster init')
  await stop(c)
  const [again] = await startMembers(['c'])
  await eventually('the new address', async () =>
    (await run('muster member list')).includes(`localhost:${moved.peerPort}`),
  )
  await healthy()
  const second = read('muster-cluster/c/peer.pem')
  expect(await opens(seats[0], first)).toBe(true)

  await run('muster init --remove c')
  await again.exited
  describe('members:\n', entry)
  await run('rm -r muster-cluster/c/data; muster init')
  await startMembers(['c'])
  await healthy()
  await eventually('a refusal', async () => !(await opens(seats[0], first)))
  expect([await opens(seats[0], second), await opens(seats[0], read('muster-cluster/c/peer.pem'))]).toEqual([
    false,
    true,
  ])
})

test('the CAs can be replaced with external intermediate CAs while clients write, and no step can be skipped', async () => {
  const { run, read, refusal, start, startMembers, healthy, connect, seats } = await initCluster()
  const copy = 'cp -a muster-cluster/c .'
  const [a] = await startMembers(['a', 'b'])
  await start(`${copy}; exec musterd --config-file c`).untilOutput(/is ready/)
  await run(`cd muster-cluster/admin; openssl req -x509 -newkey ${EC} ${CA} -subj /CN=root -keyout root-key.pem -out root.pem
    below() { openssl req -x509 -newkey $2 ${CA} -subj /CN=$1 -CA root.pem -CAkey root-key.pem -keyout $1-key.pem | cat - root.pem >$1.pem; }
    below next-ca rsa:2048; below next-peer-ca ed25519`)
  const former = read('muster-cluster/a/peer.pem')
  const check = keepWriting(connect(), '/load')
  await run('muster init --replace-ca trust')
  expect(await refusal('muster init --replace-ca sign')).toContain('c has not loaded')
  await run(`${copy}; muster init --replace-ca sign`)
  // New connections between an old certificate and a new one.
  await stop(a)
  await startMembers(['a'])
  await healthy()
  expect(await refusal('muster init --replace-ca finish')).toContain('c has not loaded')
  await run(`${copy}; muster init --replace-ca finish; muster init --renew; ${copy}`)
  await eventually('the old CA to be dropped', async () => !(await opens(seats[2], former)))
  await healthy()
  await check(1)
  await run(
    'cd muster-cluster; openssl verify -x509_strict -CAfile admin/root.pem -untrusted a/server.pem a/server.pem',
  )
  const { cert, key } = await issueCertificate(
    {
      curve: 'P-256',
      subject: ['commonName', 'a'],
      notBeforeMs: Date.now() - DAY_MS,
      notAfterMs: Date.now() + DAY_MS,
      leaf: { purposes: ['client'], hosts: ['127.0.0.1'] },
    },
    { cert: read('muster-cluster/admin/root.pem'), key: read('muster-cluster/admin/root-key.pem') },
  )
  expect([await opens(seats[2], cert + key), await opens(seats[2], read('muster-cluster/a/peer.pem'))]).toEqual([
    false,
    true,
  ])
})

test("init --renew fails without changing the member's folder if the CA cannot sign valid certificates", async () => {
  const { run, refusal } = await initCluster(['a'])
  const before = await run('cksum muster-cluster/a/*')
  for (const [words, reason] of [
    ['-out /dev/null', 'is not the key of any certificate'],
    ['-out peer-ca.pem -addext extendedKeyUsage=serverAuth', 'cannot sign a valid certificate'],
    [`-out peer-ca.pem -addext 'nameConstraints=permitted;IP:10.0.0.0/255.0.0.0'`, 'cannot sign a valid certificate'],
    ['-out peer-ca.pem -CA ca.pem -CAkey ca-key.pem', 'without its root'],
  ]) {
    await run(
      `cd muster-cluster/admin; openssl req -x509 -newkey ${EC} ${CA} -subj /CN=own -keyout peer-ca-key.pem ${words}`,
    )
    expect(await refusal('muster init --renew')).toContain(reason)
  }
  expect(await run('cksum muster-cluster/a/*')).toBe(before)
})

test('a member warns before its CA expires, and does not load a certificate signed by an unknown CA', async () => {
  const { run, read, path, refusal, startMembers, healthy, seats } = await initCluster(['a'])
  const ca = await issueCertificate({
    curve: 'P-256',
    subject: ['commonName', 'old'],
    notBeforeMs: Date.now() - 3500 * DAY_MS,
    notAfterMs: Date.now() + 150 * DAY_MS,
  })
  writeFileSync(path('muster-cluster/admin/ca.pem'), ca.cert)
  writeFileSync(path('muster-cluster/admin/ca-key.pem'), ca.key)
  await run('muster init --renew; cp -a muster-cluster/a former')
  await startMembers()
  expect(await refusal('muster status')).toMatch(/the CA of the client port expires.*--replace-ca/)
  await run('muster init --replace-ca now')
  await healthy()
  for (const [file, port] of [
    ['server.pem', seats[0].port],
    ['peer.pem', seats[0].peerPort],
  ]) {
    const pem = read(`muster-cluster/a/${file}`)
    await run(`cp former/${file} muster-cluster/a`)
    await eventually('the alarm', async () => (await refusal('muster status')).includes('is not signed by any CA'))
    const { serial } = await visit(port, { cert: pem, key: pem, rejectUnauthorized: false })
    expect(serial).toBe(new X509Certificate(pem).serialNumber.toLowerCase())
    await run('muster init')
    await healthy()
  }
})

test.runIf(isEtcdInstalled())(
  'a cluster migrated from etcd can switch to TLS and authentication while clients write',
  async () => {
    const { etcds, cluster } = await startEtcdCluster()
    const { run, refusal, describe, startMembers, healthy, connect } = await initCluster([])
    await cluster.client.put(cluster.urls[0], '/from-etcd', { value: 'kept' })
    await Promise.all(etcds.map((etcd) => etcd.end()))
    await Promise.all(cluster.members.map((member) => member.start()))
    const running = cluster.members.map(({ child }) => child)
    const restartAll = async () => {
      for (const [at, { spec }] of cluster.members.entries()) {
        await stop(running[at])
        running[at] = (await startMembers([spec.name], `--data-dir ${spec.dataDir}`))[0]
      }
    }
    await using guest = new MusterClient({ endpoints: cluster.urls })
    const checkGuest = keepWriting(guest, '/plain')
    const adopt = commandBlocks('docs/init.md').at(-1).commands.replace('http://10.0.0.1:2379', cluster.urls[0])
    await eventually('all members to be connected', () => run(adopt))
    describe('plain: true', 'plain: false')
    expect(await refusal('muster init')).toContain('does not answer with TLS')
    describe('plain: false', 'plain: true')
    await restartAll()
    await healthy()
    await run('muster service add shop --out shop.json')
    const checkShop = keepWriting(connect('shop.json'), '/services/shop')
    await checkGuest(3)
    describe('plain: true', '')
    await run('muster init')
    await restartAll()
    await eventually('only https in the list', async () => !(await run('muster member list')).includes('http:'))
    await healthy()
    await checkShop(3)
    expect(await run('muster get /from-etcd')).toBe('kept\n')
    await expect(connect(undefined, { auth: undefined }).get('/from-etcd')).rejects.toMatchObject({ status: 401 })
    for (const port of cluster.members.flatMap(({ spec }) => [spec.clientPort, spec.peerPort]))
      await expect(fetch(`http://127.0.0.1:${port}/version`)).rejects.toThrow()
  },
  240_000,
)
