/**
 * Tests `muster dns` and `musterd --listen-dns` as processes, queried by `dig`, the C library and Node.js. It also verifies docs/dns.md.
 *
 * Tests that need `dig` or namespaces are skipped without them; `.ci/run` has both.
 */
import { spawnSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { startMuster } from '../../support/agent-process.ts'
import { NODE } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { installCommands, MUSTER, MUSTERD, quoted } from '../../support/commands.ts'
import { askUdp, resolverAt } from '../../support/dns-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { commandBlocks } from '../../support/page-blocks.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const ANSWERING = /answering.* address="?127\.0\.0\.1:(\d+)/
const hasDig = spawnSync('dig', ['-v']).status === 0
const hasNamespaces = spawnSync('unshare', ['-rnm', 'ip', 'link', 'set', 'lo', 'up']).status === 0

const portIn = (output: string): number => Number(ANSWERING.exec(output)?.[1])

test.skipIf(!hasDig)('the commands in docs/dns.md print the documented output (skipped without dig)', async () => {
  const [serve = '', ask = '', ...more] = commandBlocks('docs/dns.md')
  expect(more, 'run the new block here').toEqual([])
  if (serve === '' || ask === '') throw new Error('the page has two blocks')
  const folder = await scratchDir()
  await installCommands(join(folder, 'bin'))
  const { urls } = await startCluster({ members: 1 })
  const env = { PATH: `${join(folder, 'bin')}:${process.env['PATH']}`, MUSTER_ENDPOINTS: urls.join() }
  const port = await freePort()
  const start = (commands: string) => {
    const here = commands.replaceAll('5353', `${port}`)
    return startChild('bash', ['-e', '-o', 'pipefail', '-c', here], { env, group: true })
  }
  await start(serve.commands).untilOutput(ANSWERING)
  await eventually('what the page shows', async () => {
    const child = start(ask.commands)
    await child.exited
    return child.stdout.trim() === ask.shown
  })
})

describe('a member with --listen-dns', () => {
  test('answers DNS queries from its local store, even after the other members are killed', async () => {
    const cluster = await startCluster({ members: 3, args: ['--listen-dns', '127.0.0.1:0', '--dns-domain', 'consul'] })
    const [first, ...others] = cluster.members
    if (first === undefined) throw new Error('there is no member')
    const client = cluster.client
    await client.put(first.url, '/services/web/host1:web:80', { value: '10.0.0.5:8080' })
    const resolver = resolverAt(portIn(first.output))
    const found = (): Promise<string> => resolver.resolve4('web.service.dc1.consul').then(String, () => '')
    await eventually('the service', async () => (await found()) === '10.0.0.5')
    await Promise.all(others.map((member) => member.kill()))
    expect(await found()).toBe('10.0.0.5')
  })

  test('exits with 1 and an error message if the address is invalid', async () => {
    const folder = await scratchDir()
    const child = startChild(NODE, [MUSTERD, '--data-dir', folder, '--listen-dns', 'here'])
    expect((await child.exited).code).toBe(1)
    expect(child.stderr).toContain('"here" is not a DNS address')
  })
})

test('muster dns returns SERVFAIL while the store is unreachable, and exits with 0 on SIGTERM', async () => {
  const folder = await scratchDir()
  const child = startMuster(folder, [`http://127.0.0.1:${await freePort()}`], ['dns', '--listen', '127.0.0.1:0'])
  await child.untilOutput(ANSWERING)
  expect(await askUdp(portIn(child.stderr), 'web.service.muster', 'A')).toMatchObject({ rcode: 'SERVFAIL' })
  child.kill('SIGTERM')
  expect(await child.exited).toEqual({ code: 0, signal: null })
})

test.skipIf(!hasNamespaces)(
  "the C library's resolver finds services through muster dns (skipped without unshare and ip)",
  async () => {
    const folder = await scratchDir()
    const resolvConf = join(folder, 'resolv.conf')
    await writeFile(resolvConf, 'nameserver 127.0.0.1\nsearch service.muster\noptions timeout:1 attempts:5\n')
    const script = [
      // Without another address than 127.0.0.1 the library has no use for addresses.
      'ip link set lo up && ip address add 10.9.9.9/32 dev lo',
      `mount --bind ${resolvConf} /etc/resolv.conf`,
      `${quoted(NODE, MUSTERD)} --data-dir ${folder}/data & member=$!`,
      `${quoted(NODE, MUSTER)} dns & names=$!`,
      `until ${quoted(NODE, MUSTER)} set /services/web/a 10.0.0.5:80; do sleep 0.1; done`,
      // More than UDP carries: it asks again over TCP.
      `${quoted(NODE)} -e 'for (let at = 0; at < 100; at += 1) await fetch("http://127.0.0.1:2379/v2/keys/services/crowd/" + at, { method: "PUT", body: new URLSearchParams({ value: "10.1.0." + at + ":80" }) })' --input-type=module`,
      'for i in $(seq 100); do getent ahostsv4 crowd | grep -qF 10.1.0.99 && break; sleep 0.1; done',
      'getent ahostsv4 web | grep STREAM',
      'getent ahostsv4 crowd.service.muster | grep -c STREAM',
      'kill $member $names; wait $member $names',
    ]
    const child = startChild('unshare', ['-rnm', 'sh', '-c', script.join('\n')], { cwd: folder, group: true })
    await child.exited
    expect(child.stdout, child.stderr).toMatch(/^10\.0\.0\.5 +STREAM web\.service\.muster\n100$/m)
  },
)
