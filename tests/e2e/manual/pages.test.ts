/**
 * Verifies the pages in docs/: their `sh` blocks run in order and produce the documented results.
 *
 * Addresses are replaced with free local ports. Long-running commands are started as written, with extra flags that keep them off the fixed
 * ports. The README has its own test.
 */

import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type Child, ROOT } from '../../support/child.ts'
import { installCommands } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { MemberProcess, planMembers } from '../../support/member-process.ts'
import { commandBlocks, Places } from '../../support/page-blocks.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const READY = /^musterd is ready: /m

/** Its blocks; fails when there are more or fewer than a test runs. */
function blocksOf(page: string, count: number): readonly string[] {
  const blocks = commandBlocks(`docs/${page}`).map(({ commands }) => commands)
  expect(blocks, `${page}: run the new block here, or say in its fence why it cannot be run`).toHaveLength(count)
  return blocks
}

/** A folder to work in, and a shell in which the commands of this repository are those of its sources. */
async function workplace() {
  const folder = await scratchDir()
  await installCommands(join(folder, 'bin'))
  const env = { PATH: `${join(folder, 'bin')}:${process.env['PATH']}` }
  const start = (commands: string): Child => {
    return startChild('bash', ['-e', '-o', 'pipefail', '-c', commands], { cwd: folder, env, group: true })
  }
  const run = async (commands: string): Promise<string> => {
    const child = start(commands)
    const { code } = await child.exited
    expect({ commands, code, stderr: code === 0 ? '' : child.stderr }).toEqual({ commands, code: 0, stderr: '' })
    return child.stdout
  }
  return { folder, start, run }
}

/** Pages whose blocks another test runs, by its path. */
const RUN_ELSEWHERE: Readonly<Record<string, string>> = {
  'api-muster.md': 'tests/e2e/manual/api-pages.test.ts',
  'api-v2.md': 'tests/e2e/manual/api-pages.test.ts',
  'backup.md': 'tests/e2e/manual/backup-page.test.ts',
  'concepts.md': 'tests/e2e/manual/concepts-page.test.ts',
  'configuration.md': 'tests/e2e/manual/render-pages.test.ts',
  'connect.md': 'tests/e2e/manual/connect-page.test.ts',
  'console.md': 'tests/e2e/manual/render-pages.test.ts',
  'consul.md': 'tests/e2e/configuration/consul-kv.test.ts',
  'development.md': 'tests/e2e/programs/surroundings.test.ts',
  'dns.md': 'tests/e2e/services/dns.test.ts',
  'env.md': 'tests/e2e/manual/render-pages.test.ts',
  'find-services.md': 'tests/e2e/manual/service-pages.test.ts',
  'init.md': 'tests/containers/story.sh',
  'limits.md': 'tests/e2e/manual/limits-page.test.ts',
  'locks.md': 'tests/e2e/manual/service-pages.test.ts',
  'members.md': 'tests/e2e/manual/members-page.test.ts',
  'migration.md': 'tests/e2e/manual/migration-page.test.ts',
  'move-from-consul.md': 'tests/e2e/consul/move-page.test.ts',
  'patroni.md': 'tests/clients/patroni-page.test.ts',
  'production.md': 'tests/e2e/manual/production-page.test.ts',
  'programs.md': 'tests/e2e/manual/programs-page.test.ts',
  'run.md': 'tests/e2e/manual/service-pages.test.ts',
  'register.md': 'tests/e2e/manual/service-pages.test.ts',
  'registrator.md': 'tests/e2e/manual/service-pages.test.ts',
  'render.md': 'tests/e2e/manual/render-pages.test.ts',
  'tool.md': 'tests/e2e/manual/tool-page.test.ts',
  'troubleshooting.md': 'tests/e2e/manual/troubleshooting-page.test.ts',
  'tutorial.md': 'tests/e2e/manual/tutorial.test.ts',
  'upgrade.md': 'tests/e2e/manual/upgrade-page.test.ts',
  'users.md': 'tests/e2e/manual/users-page.test.ts',
}

test('every docs page with runnable commands is covered by a test', async () => {
  const names = await readdir(join(ROOT, 'docs'))
  const pages = names.filter((name) => name.endsWith('.md') && commandBlocks(`docs/${name}`).length > 0)
  const here = ['copying.md', 'proxy.md', 'tls.md']
  const unknown = pages.filter((name) => !here.includes(name) && RUN_ELSEWHERE[name] === undefined)
  expect(unknown, 'run them here, or say above which test does').toEqual([])
})

test('members.md and proxy.md: members bootstrap from a self-hosted discovery token, and a proxy connects to them', async () => {
  const token = blocksOf('members.md', 6).at(-1) ?? ''
  const [proxy = ''] = blocksOf('proxy.md', 1)
  const { folder, start } = await workplace()
  const [spec] = await planMembers(['host'], folder)
  const host = new MemberProcess(spec as NonNullable<typeof spec>)
  onTestFinished(async () => {
    await host.child.end()
  })
  await host.start()
  const places = new Places()
  places.set('10.0.0.9:2379', host.spec.clientPort)
  const members = [start(await places.map(token))]
  const joining = token.slice(token.indexOf('musterd '))
  const url = await eventually('the token', async () => {
    const { node } = JSON.parse((await (await fetch(`${host.url}/v2/keys/_etcd/registry`)).text()) || '{}') as {
      readonly node?: { readonly nodes?: readonly { readonly key: string }[] }
    }
    const key = node?.nodes?.[0]?.key
    return key === undefined ? false : `${host.url}/v2/keys${key}`
  })
  for (const at of [1, 2]) {
    const other = await places.map(
      joining.replaceAll('infra0', `infra${at}`).replaceAll('10.0.0.1', `10.0.0.${at + 1}`),
    )
    members.push(start(`TOKEN=${url}\n${other}`))
  }
  for (const member of members) await member.untilOutput(READY)
  const through = start(await places.map(proxy))
  await through.untilOutput(/^musterd is ready: proxy/m)
  const address = await places.map('http://127.0.0.1:2379')
  await eventually('a write through the proxy', async () => {
    const answer = await fetch(`${address}/v2/keys/k`, { method: 'PUT', body: new URLSearchParams({ value: 'v' }) })
    return answer.ok
  })
})

test('tls.md: the commands create certificates and secure a new three-member cluster with them', async () => {
  const [make = '', serve = '', ask = '', askWithOne = '', revoke = ''] = blocksOf('tls.md', 5)
  const { start, run } = await workplace()
  const places = new Places()
  await run(make)
  // As Python verifies from 3.13 on.
  await run('openssl verify -x509_strict -purpose sslserver -CAfile ca.pem m1.pem')
  const startThree = async (words = ''): Promise<readonly Child[]> => {
    const members: Child[] = []
    for (const at of [1, 2, 3]) {
      const [own = '', all = ''] = serve.split('--initial-cluster ')
      const other = own.replaceAll('m1', `m${at}`).replaceAll('10.0.0.1', `10.0.0.${at}`)
      members.push(start(await places.map(`exec ${other}--initial-cluster ${all}${words}`)))
    }
    for (const each of members) await each.untilOutput(READY)
    return members
  }
  const stop = async (members: readonly Child[]): Promise<void> => {
    for (const member of members) member.kill('SIGTERM')
    await Promise.all(members.map((member) => member.exited))
  }
  const open = await startThree()
  const said = await run(await places.map(ask))
  expect(said).toContain('"etcdserver"')
  expect(said).toMatch(/, healthy$/m)
  const atPeerPort = async (name: string) =>
    (
      await start(await places.map(`curl -fk --cert ${name}.pem --key ${name}-key.pem https://10.0.0.1:2380/members`))
        .exited
    ).code === 0
  expect([await atPeerPort('client'), await atPeerPort('m2-peer')]).toEqual([false, true])
  await stop(open)

  const page = await readFile(join(ROOT, 'docs/tls.md'), 'utf8')
  const [asking = ''] = /--client-cert-auth --trusted-ca-file [^`]+/.exec(page) ?? []
  const [listing = ''] = /--client-crl-file [^`]+/.exec(page) ?? []
  await run(
    revoke
      .split('\n')
      .filter((line) => !line.includes(' -revoke '))
      .join('\n'),
  )
  await startThree(` ${asking} ${listing}`)
  await expect(run(await places.map(ask))).rejects.toThrow()
  expect(await run(await places.map(askWithOne))).toContain('"etcdserver"')
  await run(revoke)
  const asked = await places.map(askWithOne)
  await eventually('the revoked certificate to be refused', async () => (await start(asked).exited).code !== 0)
})

test('copying.md: keys are copied live until the cut-over, and also through an export file', async () => {
  const [live = '', file = ''] = blocksOf('copying.md', 2)
  const { folder, start, run } = await workplace()
  const places = new Places()
  const specs = [...(await planMembers(['old'], folder)), ...(await planMembers(['new'], folder))]
  const [source, target] = specs.map((spec) => new MemberProcess(spec)) as [MemberProcess, MemberProcess]
  for (const member of [source, target]) {
    onTestFinished(async () => {
      await member.child.end()
    })
    await member.start()
  }
  places.set('10.0.0.5:2379', source.spec.clientPort)
  places.set('10.0.0.5:12379', target.spec.clientPort)
  const put = (member: MemberProcess, key: string) =>
    fetch(`${member.url}/v2/keys${key}`, { method: 'PUT', body: new URLSearchParams({ value: 'v' }) })
  await put(source, '/before')
  const copying = start(await places.map(live))
  await copying.untilOutput(/^following/m)
  await put(source, '/meanwhile')
  copying.kill('SIGUSR1')
  expect(await copying.exited).toEqual({ code: 0, signal: null })
  expect(copying.stdout).toMatch(/^equal$/m)
  expect((await fetch(`${target.url}/v2/keys/meanwhile`)).status).toBe(200)

  await fetch(`${target.url}/v2/keys/before`, { method: 'DELETE' })
  await run(await places.map(file))
  expect((await fetch(`${target.url}/v2/keys/before`)).status).toBe(200)
})
