/** Runs every recipe in `docs/connect.md` with the real third-party program. */
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFailed, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import type { Child } from '../../support/child.ts'
import { resolverAt } from '../../support/dns-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { hasPrometheusForConsul, isInstalled } from '../../support/installed.ts'
import { commandBlocks, fileBlocks } from '../../support/page-blocks.ts'
import { openShell } from '../../support/page-shell.ts'
import { scratchDir } from '../../support/scratch.ts'

const PAGE = 'docs/connect.md'
const PROXIES = ['haproxy', 'nginx', 'caddy']
const PROGRAMS = [...PROXIES, 'prometheus', 'coredns', 'dnsmasq', 'unbound', 'ldns-keygen', 'python3']
const hasAll = PROGRAMS.every(isInstalled) && hasPrometheusForConsul()
const CROWD = 90

/** The page's member and instance are running. Its ports are free ones, and those of a recipe are new for each program. */
async function openRecipes() {
  const ports = new Map<string, number>()
  for (const port of ['2379', '2380', '5353', '8080']) ports.set(port, await freePort())
  const map = (text: string): string => text.replace(/\b\d{4}\b/g, (port) => `${ports.get(port) ?? port}`)
  const home = await scratchDir()
  const url = map('http://127.0.0.1:2379')
  const shell = await openShell({ MUSTER_ENDPOINTS: url, HOME: home })
  const [member = '', instance = '', ...recipes] = commandBlocks(PAGE).map(({ commands }) => commands)
  const children: Child[] = []
  onTestFailed(() => console.log(children.map(({ stdout, stderr }) => (stdout + stderr).slice(-1500)).join('\n---\n')))
  const start = (commands: string): Child => {
    children.push(shell.start(`PATH=$PATH:/usr/sbin; ${map(commands)}`))
    return children.at(-1) as Child
  }
  const urls = ['listen-client-urls', 'advertise-client-urls'].map((flag) => `--${flag} http://127.0.0.1:2379`)
  const peers = ['listen-peer-urls', 'initial-advertise-peer-urls'].map((flag) => `--${flag} http://127.0.0.1:2380`)
  await start([member, ...urls, ...peers].join(' ')).untilOutput(/^musterd is ready: /m)
  start(instance)
  return {
    ...{ url, recipes, map, run: shell.run },
    /** @param commands Those of the page that begin with the program, unless given. */
    async begin(program: string, commands = recipes.find((each) => each.startsWith(program))) {
      const port = await freePort()
      for (const own of ['8000', '9090', '1053']) ports.set(own, port)
      for (const { path, text } of fileBlocks(PAGE)) {
        if (path.startsWith(program === 'unbound' ? 'muster' : program))
          await writeFile(join(shell.folder, path), map(text))
      }
      return { port, child: start(commands ?? 'false') }
    },
  }
}

/** An Unbound that validates, as Debian's does. It has a signed root of its own, and asks nobody else. */
const UNBOUND = `
printf '%s\\n' '. 60 IN SOA a.root. x.root. 1 60 60 60 60' '. 60 IN NS a.root.' 'a.root. 60 IN A 127.0.0.1' >root
key=$(ldns-keygen -a ECDSAP256SHA256 -k .) && ldns-signzone -o . root "$key"
cat - muster.conf >unbound.conf <<END
server:
  interface: 127.0.0.1@1053
  outgoing-interface: 127.0.0.1
  do-ip6: no
  username: ""
  chroot: ""
  directory: "$PWD"
  pidfile: ""
  use-syslog: no
  trust-anchor-file: "$key.key"
  qname-minimisation-strict: yes
  private-address: 10.0.0.0/8
auth-zone:
  name: "."
  zonefile: root.signed
  for-downstream: no
  fallback-enabled: no
END
unbound -d -c unbound.conf`

test.skipIf(!hasAll)(
  'every proxy, DNS and Prometheus recipe in connect.md works (skipped without those programs)',
  async () => {
    const { url, recipes, begin, map, run } = await openRecipes()
    expect(recipes, 'run the new block here').toHaveLength(6)
    await using client = new MusterClient({ endpoints: [url] })
    await eventually('the instance', async () => (await client.get('/services/web')).node.nodes?.length === 1)
    const prometheus = await begin('prometheus')
    const statusAt = (port: number): Promise<number> => fetch(`http://127.0.0.1:${port}/`).then(({ status }) => status)

    const proxies = []
    for (const program of PROXIES) proxies.push({ program, ...(await begin(program)) })
    for (const { program, port } of proxies) await eventually(program, async () => (await statusAt(port)) === 200)

    await client.set('/services/db.eu/one', 'localhost:5432')
    await client.set('/services/private/one', '10.0.0.7:80')
    for (const program of ['coredns', 'dnsmasq', 'unbound']) {
      const { port, child } = await begin(program, program === 'unbound' ? UNBOUND : undefined)
      const resolver = resolverAt(port)
      expect(await eventually(program, () => resolver.resolve4('web.service.muster'))).toEqual(['127.0.0.1'])
      expect(await resolver.resolveNs('muster'), program).toEqual(['ns.dns.muster'])
      expect(await resolver.resolve4('private.service.muster'), program).toEqual(['10.0.0.7'])
      // The address first: a resolver that was told of an alias would follow it for the port too.
      expect(await resolver.resolve4('db.eu.service.muster'), program).toEqual(['127.0.0.1'])
      for (const name of ['db.eu.service.muster', '_db._tcp.eu.service.muster']) {
        expect(await resolver.resolveSrv(name), program).toMatchObject([{ name: 'localhost', port: 5432 }])
      }
      await child.end()
    }

    const labels = await eventually('a target', async () => {
      const { data } = await (await fetch(`http://127.0.0.1:${prometheus.port}/api/v1/targets`)).json()
      return data.activeTargets.find((target: { labels: { job: string } }) => target.labels.job === 'web')?.labels
    })
    expect(labels).toEqual({ job: 'web', team: 'shop', instance: map('127.0.0.1:8080') })

    expect(await run('muster drain web')).toMatch(/: draining\n$/)
    for (const { program, port } of proxies)
      await eventually(`${program} to follow`, async () => (await statusAt(port)) !== 200)
  },
)

test.skipIf(!['haproxy', 'python3'].every(isInstalled))(
  'the HAProxy recipe discovers all of 90 instances and drops none (skipped without HAProxy)',
  async () => {
    const { url, begin, map } = await openRecipes()
    await using client = new MusterClient({ endpoints: [url] })
    await Promise.all(
      Array.from({ length: CROWD }, (_, at) => client.set(`/services/web/i${at}`, map(`127.0.1.${at + 1}:8080`))),
    )
    const socket = join(await scratchDir(), 'stats')
    // It asks twenty times as often as the page has it, and forgets as much sooner.
    const faster = `sed -i 's/^  accepted.*/&\\n  timeout resolve 50ms\\n  hold obsolete 0s/' haproxy.cfg`
    const stats = `printf 'global\\n  stats socket ${socket}\\n' >stats.cfg`
    const { child } = await begin('haproxy', `${faster}; ${stats}; haproxy -db -f stats.cfg -f haproxy.cfg`)
    const ask = async (command: string): Promise<string> => {
      const script =
        'import socket,sys; s=socket.socket(1); s.connect(sys.argv[1]); s.send(sys.argv[2].encode()); print(s.makefile().read())'
      return (await promisify(execFile)('python3', ['-c', script, socket, `${command}\n`])).stdout
    }
    await eventually(
      'all servers',
      async () => (await ask('show servers state')).match(/ 127\.0\.1\.\d+ /g)?.length === CROWD,
    )
    const answers = async (): Promise<number> => Number(/valid:\s+(\d+)/.exec(await ask('show resolvers'))?.[1])
    const before = await answers()
    await eventually('more answers', async () => (await answers()) > before + 20)
    expect(child.stderr).not.toContain('entry removed')
    expect(await ask('show resolvers')).toMatch(/truncated:\s+0$/m)
  },
)
