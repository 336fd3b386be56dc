/** Tests with real members that an operator's slip with the folders of `muster init` neither empties a cluster nor undoes its security. */
import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { initCluster, released, stop } from '../../support/init-cluster.ts'
import { isInstalled } from '../../support/installed.ts'
import { keepWriting } from '../../support/keep-writing.ts'
import { faultsOf } from '../../support/openapi.ts'

const FILES = 'find muster-cluster -type f | sort | xargs cksum'

/** Each member runs from `etc-NAME` and `data-NAME`, as on a machine of its own. */
async function onMachines(names, tool = undefined) {
  const site = await initCluster(names, tool)
  const copy = (from = 'muster-cluster') =>
    site.run(names.map((name) => `mkdir -p etc-${name}; cp -r ${from}/${name}/. etc-${name}`).join('; '))
  const command = (name, musterd = 'musterd') => `${musterd} --config-file etc-${name} --data-dir data-${name}`
  const startAll = (some = names, musterd = undefined) =>
    Promise.all(
      some.map(async (name) => {
        const member = site.start(`exec ${command(name, musterd)}`)
        await member.untilOutput(/^musterd is ready/m)
        return member
      }),
    )
  const replaceCas = async (steps, muster = 'muster') => {
    for (const step of steps) await site.run(`${muster} init --replace-ca ${step}`).then(() => copy())
  }
  await copy()
  return { ...site, copy, command, startAll, replaceCas }
}

test('an old copy of the admin folder is refused by init and by the member, unless it is forced', async () => {
  const { run, refusal, copy, startAll, replaceCas, healthy } = await onMachines(['a'])
  const [member] = await startAll()
  await run('cp -a muster-cluster old; cp -a old diverged')
  await replaceCas(['trust', 'sign', 'finish'])
  expect(await refusal('muster init --dir old --renew')).toMatch(
    /old\/admin is an old copy: it has generation 1, and a has 4/,
  )
  expect(await run('diff -r old diverged')).toBe('')

  await stop(member)
  await run('for _ in 1 2 3 4; do muster init --dir diverged --renew; done')
  await copy('diverged')
  await startAll()
  expect(await refusal('muster status')).toMatch(/refuses the folder .*generation 5 comes from another copy/)
  expect(await refusal('muster init --dir diverged')).toContain('has diverged')
  expect(await run('muster init')).toContain('The member does not have this folder yet')
  await copy()
  await healthy()

  await run('muster init --dir old --force')
  await copy('old')
  await eventually('the forced folder', () => run('muster --connection old/admin/connection.json status'))
})

test('copies that 1.3.0 wrote are told apart, and options that were edited on a machine outlast the upgrade', async () => {
  const old = { muster: await released('muster'), musterd: await released('musterd') }
  const { run, read, refusal, copy, startAll, replaceCas, healthy } = await onMachines(['a'], old.muster)
  const [member] = await startAll(['a'], old.musterd)
  await run('cp -a muster-cluster older')
  await replaceCas(['trust', 'sign', 'finish'], old.muster)
  await run(`sed -i 's/hold-mass-expiry: true/hold-mass-expiry: false/; $a max-watchers: 77' etc-a/musterd.yaml`)
  expect(await refusal('muster init --dir older --renew')).toContain('may be an old copy')
  await run('muster init')
  await stop(member)

  await startAll()
  expect(await refusal('muster init --dir older --renew')).toContain('has diverged')
  expect(await run('muster init 2>&1')).toContain('max-watchers was edited on the machine of a')
  await run('sed -i s/77$/88/ etc-a/musterd.yaml')
  expect(await run('muster init 2>&1')).toContain('max-watchers was edited on the machine of a and here')
  await copy()
  expect(read('etc-a/musterd.yaml')).toMatch(/hold-mass-expiry: "?false.*max-watchers: "?77/s)
  expect(await run('muster init')).toBe('All folders agree with the description.\n')
  // tar and cp leave the newer generation.json beside the old files.
  await copy('older')
  await eventually('the warning', async () => (await refusal('muster status')).includes('is not the one of generation'))
  expect(await refusal('muster snapshot restore any.snap --config-file etc-a --data-dir data-a')).toContain(
    'refuses the folder',
  )
  await copy()
  await healthy()
})

test("three members of a trial on 1.3.0 refuse a new cluster's folders, though no marker is left", async () => {
  const names = ['a', 'b', 'c']
  const { run, refusal, command, startAll, seats } = await onMachines(names, await released('muster'))
  await Promise.all((await startAll(names, await released('musterd'))).map(stop))
  await run(
    `muster init --dir production ${seats.map(({ word }) => word).join(' ')}; mv etc-a trial-a; cp -r production/a etc-a`,
  )
  expect(await refusal(command('a'))).toMatch(/folder of another cluster.*MUSTER_FOLDER_MISMATCH/)
  await run('rm -r etc-a; mv trial-a etc-a; rm etc-?/founded')
  await startAll()
})

test('once any command has reached the cluster, its folders found no other, and a late member still joins', async () => {
  const { run, refusal, copy, command, startAll, healthy, seats } = await onMachines(['a', 'b', 'c'])
  await refusal('muster --total-timeout 100ms set /early 1')
  await copy()
  const members = await startAll(['a', 'b'])
  await run('muster set /k v; muster snapshot save backup.snap')
  await copy()
  members.push(...(await startAll(['c'])))
  await healthy()
  await Promise.all(members.map(stop))

  await run('rm -r etc-? data-?; muster init')
  await copy()
  const restore = (file, name) => `muster snapshot restore ${file} --config-file etc-${name} --data-dir data-${name}`
  await refusal(restore('mistyped.snap', 'a'))
  expect(await refusal(command('a'))).toContain('MUSTER_RESTORE_UNFINISHED')
  for (const text of await Promise.all(['b', 'c'].map((name) => refusal(command(name)))))
    expect(text).toContain('snapshot restore --config-file')
  for (const name of ['a', 'b', 'c']) await run(restore('backup.snap', name))
  await run(`muster init --dir other ${seats.map(({ word }) => word).join(' ')}`)
  expect(await refusal('musterd --config-file other/a --data-dir data-a')).toContain('folder of another cluster')
  await startAll()
  expect(await run('muster get /k')).toBe('v\n')
})

test('a lost admin folder is replaced while a service writes, with its names, options and revocations', async () => {
  const { run, read, refusal, describe, copy, startAll, replaceCas, healthy, connect, seats } = await onMachines([
    'a',
    'b',
    'c',
  ])
  describe('options: {}', 'options: { max-watchers: 77 }')
  describe('names: []', 'names: [muster.example.com, "::1"]')
  describe('  b:\n', '  b:\n    names: [b.example.com]\n    options: { log-format: json }\n')
  describe('  a:\n', '  gone: { host: 127.0.0.1, client-port: 1 }\n  a:\n')
  await run('muster init')
  describe(/ {2}gone:.*\n/, '')
  await run('muster init')
  await copy()
  await startAll()
  await run('muster service add shop --out shop.json')
  const check = keepWriting(connect('shop.json'), '/services/shop')
  const before = ['a', 'b'].map((name) => read(`etc-${name}/musterd.yaml`))
  await run('mv muster-cluster lost; echo new-password | muster user passwd root --data-dir data-a')

  const adopt = `muster init --adopt --connection '' --endpoints ${seats[0].url} --cacert etc-a/ca.pem --username root:new-password`
  await eventually('the password', async () => (await refusal(`${adopt} --dry-run`)).includes('give root a new token'))
  expect(await run(`ls; ${adopt}`)).not.toMatch(/^muster-cluster$|restart the member/m)
  expect(await refusal('muster init --renew')).toContain('--replace-ca sign')
  await copy()
  await run('ln -s ../../shop.json muster-cluster/admin; muster init')
  await replaceCas(['sign', 'finish'])
  await run('muster init --renew')
  await copy()
  await healthy()
  await check(0)

  const unchanging = (text) => text.split('\n').filter((line) => !/^#|^initial-(cluster-state|root)/.test(line))
  expect(['a', 'b'].map((name) => unchanging(read(`etc-${name}/musterd.yaml`)))).toEqual(before.map(unchanging))
  expect(read('muster-cluster/admin/cluster.yaml')).toMatch(
    /b\.example\.com.*log-format: json.*\nnames:.*muster\.example\.com.*\noptions:.*max-watchers/s,
  )
  expect(Object.keys(JSON.parse(read('etc-b/peers.json')).revoked)).toEqual(['gone'])
  expect(await refusal('muster init --dir lost --renew')).toContain('is an old copy')
})

test('--dry-run lists the actions and changes nothing, and a member shows its keys to nobody', async () => {
  const { run, attempt, startAll, connect, seats } = await onMachines(['a'])
  expect(await attempt('muster init --dry-run')).toMatchObject({
    code: 0,
    text: expect.stringContaining('Nothing to change.'),
  })
  await startAll()
  const before = await run(FILES)
  const { code, text } = await attempt('muster init --dry-run --add b=127.0.0.1:1')
  expect([code, text]).toEqual([
    3,
    expect.stringMatching(/^add the member b at .*^issue muster-cluster\/b\/peer.pem$/ms),
  ])
  expect([await run(FILES), await run('muster member list | wc -l')]).toEqual([before, '1\n'])

  await run(
    'muster service add shop --out shop.json; for role in monitor backup; do muster token add $role --role muster:$role --out $role.json; done',
  )
  for (const file of ['shop.json', 'monitor.json', 'backup.json'])
    expect((await connect(file).request('GET', '/muster/v1/folder')).status).toBe(401)
  const [root, guest] = [connect(), connect(undefined, { auth: undefined })]
  const answers = []
  for (const [client, target] of [
    [guest, '/muster/v1/folder/generation'],
    [guest, '/muster/v1/folder'],
    [root, '/muster/v1/folder'],
  ]) {
    const { status, text: body } = await client.request('GET', target)
    const headers = new Headers({ 'content-type': 'application/json' })
    expect(faultsOf({ method: 'GET', url: new URL(seats[0].url + target), sent: [], status, headers, body })).toEqual(
      [],
    )
    answers.push([status, body.includes('BEGIN CERTIFICATE'), body.includes('PRIVATE KEY')])
  }
  expect(answers).toEqual([
    [200, false, false],
    [401, false, false],
    [200, true, false],
  ])
})

test.runIf(isInstalled('java') && isInstalled('wget'))(
  'Java and wget accept a certificate for an address from a CA with name constraints',
  async () => {
    const { run, path, describe, startMembers, seats } = await initCluster(['a'])
    const ca =
      '-nodes -days 900 -newkey rsa:2048 -addext basicConstraints=critical,CA:true -addext keyUsage=critical,keyCertSign'
    const constraints = 'nameConstraints=critical,permitted;DNS:example.com,permitted;IP:127.0.0.0/255.0.0.0'
    await run(`openssl req -x509 ${ca} -subj /CN=Root -keyout root.key -out root.crt
    openssl req -x509 ${ca} -CA root.crt -CAkey root.key -subj /CN=Issuing -keyout own.key -addext '${constraints}' | cat - root.crt >own.crt
    keytool -importcert -noprompt -file root.crt -keystore trust.p12 -storepass secret`)
    describe(/^ca: .*/m, `ca: { cert: ${path('own.crt')}, key: ${path('own.key')} }`)
    expect(await run('muster init >/dev/null; muster init')).toBe('All folders agree with the description.\n')
    await startMembers()
    const url = `${seats[0].url}/version`
    writeFileSync(
      path('Get.java'),
      'class Get { public static void main(String[] a) throws Exception { java.net.URI.create(a[0]).toURL().openStream().transferTo(System.out); } }',
    )
    for (const client of [
      'wget --no-proxy --quiet --ca-certificate root.crt -O -',
      'java -Djavax.net.ssl.trustStore=trust.p12 -Djavax.net.ssl.trustStorePassword=secret Get.java',
    ])
      expect(await run(`${client} ${url}`)).toContain('etcdserver')
  },
)
