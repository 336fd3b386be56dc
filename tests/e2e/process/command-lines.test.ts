/**
 * Runs musterd with command lines, unit files and environments from public etcd deployments, unchanged except for addresses and folders.
 * Each one either starts, serves a write and a read, and warns about ignored options, or reports why it cannot start.
 */
import { spawnSync } from 'node:child_process'
import { lookup } from 'node:dns/promises'
import { mkdir, writeFile } from 'node:fs/promises'
import { hostname, networkInterfaces } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Config } from '../../../src/server/config/config.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { type Child, NODE } from '../../support/child.ts'
import { MUSTERD, quoted } from '../../support/commands.ts'
import { curl } from '../../support/curl.ts'
import { defaultAddresses, environmentOf, Relocation, wordsOf } from '../../support/deployment-texts.ts'
import { DEPLOYMENTS, type Deployment, type Launch } from '../../support/deployments.ts'
import { freePort } from '../../support/free-port.ts'
import { MemberProcess, type MemberSpec, planMembers } from '../../support/member-process.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

/** Ports in the texts below, each replaced by a free one. */
const PORTS = ['12379', '12380', '14001', '17001'] as const

const OWN_URLS =
  '--listen-client-urls http://127.0.0.1:12379 --advertise-client-urls http://127.0.0.1:12379 ' +
  '--listen-peer-urls http://127.0.0.1:12380'

const addresses = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))
const isNameOwn = await lookup(hostname()).then(
  ({ address }) => addresses.includes(address),
  () => false,
)

const hasNamespaces = spawnSync('unshare', ['-rn', 'ip', 'link', 'set', 'lo', 'up']).status === 0

/** Replaces the ports of the texts. */
async function freePorts(): Promise<(text: string) => string> {
  const ports = new Map<string, string>()
  for (const port of PORTS) ports.set(port, `${await freePort()}`)
  return (text) => text.replace(/\b1(2379|2380|4001|7001)\b/g, (port) => ports.get(port) ?? port)
}

const PUBLIC_REGISTRY = 'https://discovery.etcd.io'

/** A member that hosts the discovery token of a deployment. Gives back the URL below which it is, in place of the public one. */
async function startRegistry({ machines }: Deployment, folder: string): Promise<string> {
  const [, token] = /discovery\.etcd\.io\/(\w+)/.exec(JSON.stringify(machines)) ?? []
  if (token === undefined) return PUBLIC_REGISTRY
  const [spec] = await planMembers(['registry'], folder)
  const host = new MemberProcess(spec as MemberSpec)
  onTestFinished(async () => {
    await host.child.end()
  })
  await host.start()
  const tokens = `${host.url}/v2/keys/_etcd/registry`
  await curl('-X', 'PUT', `${tokens}/${token}/_config/size`, '-d', `value=${Object.keys(machines).length}`)
  return tokens
}

function start(folder: string, words: string): Child {
  return startChild(NODE, [MUSTERD, ...wordsOf(words)], { cwd: folder, env: { NO_COLOR: '1' } })
}

/** What the log says before the data are opened. */
function warningsOf(child: Child): readonly string[] {
  return child.stderr
    .split('\n')
    .flatMap((line) => / warn {2}(.*(?:ignored|obsolete|unrecognized|taken).*)$/.exec(line)?.[1] ?? [])
}

/** Writes the files of certificates that options name: all of one authority, and a pair for each certificate. */
async function writeCertificates({ clientTls, peerTls }: Config, authority: TestAuthority): Promise<void> {
  const hosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4', 'localhost']
  const files = new Map<string, string>()
  for (const { certFile, keyFile, trustedCaFile } of [clientTls, peerTls]) {
    const pair = authority.issue({ hosts })
    if (!files.has(certFile)) files.set(certFile, pair.cert).set(keyFile, pair.key)
    files.set(trustedCaFile, authority.cert)
  }
  files.delete('')
  for (const [path, text] of files) {
    await mkdir(dirname(path), { recursive: true })
    await writeFile(path, text)
  }
}

interface Started {
  readonly child: Child
  /** Where clients are served. */
  readonly url: string | undefined
}

/** Starts the process of one machine, with the folders and certificates that its options want to be there. */
async function launch(
  { machines, file }: Deployment,
  machine: string,
  relocation: Relocation,
  authority: TestAuthority,
  registry: string,
): Promise<Started> {
  const { words = '', environment = '' } = machines[machine] as Launch
  const root = relocation.rootOf(machine)
  await mkdir(root, { recursive: true })
  if (file !== undefined) {
    await mkdir(join(root, dirname(file[0])), { recursive: true })
    await writeFile(join(root, file[0]), await relocation.move(machine, file[1]))
  }
  const moved = async (text: string): Promise<string> =>
    (await relocation.move(machine, text)).replace(PUBLIC_REGISTRY, registry)
  const argv = wordsOf(await moved(words))
  const left = Object.entries(file === undefined ? defaultAddresses(`${words} ${environment}`) : {})
  const defaults = left.map(([name, value]) => `${name}=${value}`).join('\n')
  const env = environmentOf(await moved(`${environment}\n${defaults}`))
  const loaded = loadConfig(argv[0]?.startsWith('-') === false ? argv.slice(1) : argv, env)
  if ('config' in loaded) await writeCertificates(loaded.config, authority)
  const child = startChild(NODE, [MUSTERD, ...argv], { cwd: root, env: { ...env, NO_COLOR: '1' } })
  return { child, url: 'config' in loaded ? loaded.config.listenClientUrls[0]?.href : undefined }
}

describe('command lines from public etcd deployments', () => {
  test.each(DEPLOYMENTS)('starts, or reports why it cannot, when configured as in: $what', async (deployment) => {
    const { machines, outcome, warnings } = deployment
    const folder = await scratchDir()
    const relocation = new Relocation(Object.keys(machines), folder)
    const authority = new TestAuthority()
    const registry = await startRegistry(deployment, folder)
    const started = await Promise.all(
      Object.keys(machines).map((machine) => launch(deployment, machine, relocation, authority, registry)),
    )
    if (outcome !== 'serves') {
      for (const { child } of started) {
        expect((await child.exited).code).toBeGreaterThan(0)
        expect(child.stderr.replace(/^musterd: /, '')).toMatch(outcome)
      }
      return
    }
    await Promise.all(started.map(({ child }) => child.untilOutput(/^musterd is ready: .*$/m)))
    const files = await authority.writeSide(folder)
    const words = ['--cacert', files.trustedCaFile, '--cert', files.certFile, '--key', files.keyFile]
    const put = await curl(...words, '-X', 'PUT', `${started[0]?.url}/v2/keys/message`, '-d', 'value=Hello')
    expect(put).toContain('"value":"Hello"')
    expect(await curl(...words, `${started.at(-1)?.url}/v2/keys/message?quorum=true`)).toContain('"value":"Hello"')
    for (const [at, machine] of Object.keys(machines).entries()) {
      const said = warningsOf((started[at] as Started).child)
      for (const warning of warnings) expect(said.join('\n')).toContain(await relocation.move(machine, warning))
      expect(said).toHaveLength(warnings.length)
    }
  })

  test.skipIf(!hasNamespaces)(
    "`-name myetcd` alone serves on etcd's default ports 2379 and 4001 (skipped without unshare and ip)",
    async () => {
      // In a network of its own, where the default ports are free whatever else runs on this machine.
      const ask = 'curl -sS --retry 40 --retry-delay 1 --retry-connrefused --max-time 40'
      const script = [
        'ip link set lo up',
        `${quoted(NODE, MUSTERD)} -name myetcd & pid=$!`,
        `${ask} -L http://127.0.0.1:4001/v2/keys/mykey -XPUT -d value="this is awesome"`,
        `${ask} -L http://127.0.0.1:2379/v2/keys/mykey`,
        'kill $pid; wait $pid',
      ]
      const child = startChild('unshare', ['-rn', 'sh', '-c', script.join('\n')], {
        cwd: await scratchDir(),
        group: true,
      })
      expect(await child.exited).toEqual({ code: 0, signal: null })
      expect(child.stdout).toMatch(/^musterd is ready: member "myetcd" /m)
      expect(child.stdout.match(/"value":"this is awesome"/g)).toHaveLength(2)
      expect(warningsOf(child)).toEqual([])
    },
  )

  test('accepts a 2 MiB value despite a smaller --max-request-bytes, as etcd 3.4 does for v2', async () => {
    const substitute = await freePorts()
    const child = start(await scratchDir(), substitute(`${OWN_URLS} --max-request-bytes=1572864`))
    await child.untilOutput(/^musterd is ready: /m)
    expect(warningsOf(child)).toEqual([expect.stringContaining('is 1572864, and is taken as 10485760')])
    const body = new URLSearchParams({ value: 'x'.repeat(2 * 1024 * 1024) })
    const put = await fetch(`http://127.0.0.1:${substitute('12379')}/v2/keys/large`, { method: 'PUT', body })
    expect(put.status).toBe(201)
  })

  test.skipIf(!isNameOwn)(
    "listens on a host name (skipped where this machine's name does not resolve to a local address)",
    async () => {
      const substitute = await freePorts()
      const urls = OWN_URLS.replaceAll('127.0.0.1', hostname())
      const child = start(await scratchDir(), substitute(urls))
      await child.untilOutput(/^musterd is ready: /m)
      expect(await curl(`http://${hostname()}:${substitute('12379')}/health`)).toBe('{"health":"true"}')
    },
  )

  test('exits with a clear error when the host name to listen on cannot be resolved', async () => {
    const substitute = await freePorts()
    const urls = OWN_URLS.replace('127.0.0.1', 'none.invalid')
    const child = start(await scratchDir(), substitute(urls))
    expect((await child.exited).code).toBe(1)
    expect(child.stderr).toMatch(/cannot listen at http:\/\/none\.invalid:\d+: the name cannot be resolved/)
  })

  test('--listen-metrics-urls serves metrics and health, but not keys, on a separate port', async () => {
    const substitute = await freePorts()
    const words = substitute(`${OWN_URLS} --listen-metrics-urls http://127.0.0.1:14001 --log-outputs=etcd.log`)
    const child = start(await scratchDir(), words)
    await child.untilOutput(/^musterd is ready: /m)
    const url = substitute('http://127.0.0.1:14001')
    expect(await curl(`${url}/health`)).toContain('"health":"true"')
    expect(await curl(`${url}/metrics`)).toContain('etcd_server_has_leader 1')
    expect(await curl(`${url}/v2/keys/`)).toBe('404 page not found\n')
    expect(child.stderr).toBe('')
  })
})
