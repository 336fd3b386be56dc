/**
 * Verifies docs/troubleshooting.md: its commands run, and each message that is quoted in the first column of a table is printed when that
 * problem is reproduced.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../support/child.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster, stop } from '../../support/init-cluster.ts'
import { type Machine, startMachines } from '../../support/muster-machines.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

const PAGE = 'docs/troubleshooting.md'
const [ON_SERVICES, ON_MEMBERS] = readFileSync(join(ROOT, PAGE), 'utf8').split('## Writes fail')
const RUN = 'set -a; . /etc/default/musterd; set +a; '

/** Quoted in a first column, and made where the text behind it says. */
const MADE_ELSEWHERE: Readonly<Record<string, string>> = {
  'this member was removed from the cluster': 'tests/e2e/cluster/members.test.ts',
  'a newer muster wrote it': 'tests/disk/database.test.ts',
  'no copy of shop is left to take it': 'tests/attention/workers.integration.test.ts',
  'etcdserver: too many requests': 'tests/http/keys',
  STOPPING: 'tests/e2e/process/shutdown-delay.test.ts',
}
/** What the reader asks, not what is answered. */
const QUESTIONS = [
  '/health',
  'muster',
  'muster apply',
  'muster discover',
  'muster status',
  'musterd',
  'reason',
  'get',
  '_',
  'waitIndex',
]

/** What the first columns quote. */
function quoted(part: string): readonly string[] {
  const rows = part.matchAll(/^\| ([^|]*) \|/gm)
  const all = [...rows].flatMap(([, cell = '']) => [...cell.matchAll(/`([^`]+)`/g)].map(([, text = '']) => text))
  return [...new Set(all)].filter((text) => !QUESTIONS.includes(text) && MADE_ELSEWHERE[text] === undefined)
}

/** What a command says, whatever it ends with. */
async function said(machine: Machine, commands: string): Promise<string> {
  const child = await machine.start(commands)
  await child.exited
  return child.stdout + child.stderr
}

test('each service, rollout, DNS and login problem produces the message that troubleshooting.md quotes', async () => {
  const { run, start, attempt, startMembers, seats } = await initCluster(['a'])
  const [memberDns, agentDns] = [await freePort(), await freePort()]
  const [member] = await startMembers(['a'], `--listen-dns 127.0.0.1:${memberDns}`)
  const unheard = new Set(quoted(ON_SERVICES))
  /** Waits until a command prints these phrases, or an agent has logged them. */
  const says = async (source, ...phrases) => {
    const read = async () => (typeof source === 'string' ? (await attempt(source)).text : source.stderr)
    await eventually(phrases.join(), async () => {
      const text = await read()
      for (const phrase of phrases) expect(text).toContain(phrase)
      return true
    })
    for (const phrase of phrases) unheard.delete(phrase)
  }
  const program = `sh -c '[ "$MODE" != bad ] && exec python3 -m http.server --bind 127.0.0.1 $MUSTER_SERVICE_PORT'`
  const copy = async (words, command = program) =>
    start(
      `exec muster --connection shop.json run ${words} --host 127.0.0.1 --port ${await freePort()} --linger 0s -- ${command}`,
    )
  const dig = (port, domain = 'muster') => `dig -p ${port} @127.0.0.1 shop.service.${domain}`
  const serveDns = () => start(`exec muster --connection dns.json dns --listen 127.0.0.1:${agentDns}`)
  await run('muster service add shop --out shop.json; muster token add shop --ttl 1s --out expired.json')
  await run('muster token add dns --role muster:discovery --out dns.json')
  const dns = serveDns()

  // Not listed.
  await says('muster discover shop', 'there is no service "shop" below /services')
  await (await copy('shop', 'false')).exited
  const broken = [await copy('shop', 'sleep 600'), await copy('shop --check /missing'), await copy('billing')]
  await says('muster discover shop --all', 'ECONNREFUSED', 'status 404', 'crash: the program exited with status 1')
  broken.push(await copy("shop --check 'cmd:echo out of order; false'"))
  await says('muster discover shop --all', 'exit status 1')
  await says(broken[3], 'out of order')
  await says('muster discover shop', 'no instance of "shop" is healthy')
  await says(broken[0], 'does not exist: the command gets no variables from it')
  await says(broken[2], 'the store refuses this key', 'needs write permission on', 'cannot take part in the group')
  await says(dig(agentDns), 'status: NXDOMAIN')
  await Promise.all(broken.map(stop))

  // A change that waits, and then stops.
  const copies = [await copy('shop --id one --min-healthy 2'), await copy('shop --id two')]
  await says('muster discover shop', 'one', 'two')
  await says('muster rollout status', '2 of 2')
  await says(dig(agentDns), 'IN\tA\t127.0.0.1')
  await says(dig(memberDns), 'status: NXDOMAIN')
  await says(dig(agentDns, 'consul'), 'status: REFUSED')
  const apply = 'echo "mode: bad" >bad.yaml; muster apply bad.yaml --yes --wait --prefix'
  await says(`${apply} /shop`, 'No copy is listening to')
  const applying = attempt(`${apply} /config/shop`)
  await says('muster rollout status', 'waiting for more healthy copies')
  await says('muster drain shop one', 'draining')
  await says({ stderr: (await applying).text }, 'the rollout of shop has stopped at')
  await says('muster rollout status', 'held back', '\none ', '\ntwo ')
  await stop(copies[1])
  await says(dig(agentDns), 'status: NOERROR', 'ANSWER: 0')

  // Logins.
  const get = `muster get /x --connection '' --endpoints ${seats[0].url}`
  await says(get, 'certificate signed by unknown authority')
  await says(get.replace('https', 'http'), 'if that port uses TLS, give the endpoint as')
  await says(`${get} --ca-file muster-cluster/admin/ca.pem`, 'authentication is enabled: log in with')
  await says('muster get /x -u root:wrong', 'the user or the password is wrong')
  await says('muster get /x --connection shop.json', 'needs read permission on')
  await says('muster get /x --connection expired.json', 'has expired')
  await says('muster rollout status billing --connection shop.json', 'hint: muster whoami shows your permissions')
  await says(`${apply} /config/shop --group billing --connection shop.json`, 'has to read /_rollouts/billing/*.')
  expect((await attempt('muster whoami --connection expired.json')).text).toMatch(/^muster: .*has expired.*\n$/)
  await run('muster service remove shop')
  await says(
    'muster get /x --connection shop.json',
    'is unknown: it was revoked, is newer than a restored backup, or is for another cluster',
  )
  await says(copies[0], 'the store denies access')

  // No member.
  await Promise.all([member, dns].map(stop))
  await says(copies[0], 'the store does not answer')
  serveDns()
  await says(dig(agentDns), 'status: SERVFAIL')
  expect([...unheard]).toEqual([])
})

test('each member problem produces the message that troubleshooting.md quotes', async () => {
  const blocks = commandBlocks(PAGE).map(({ commands }) => commands)
  expect(blocks, 'run the new block here').toHaveLength(1)
  const [look = ''] = blocks
  const [a, b, c, d] = await startMachines(['a', 'b', 'c', 'd'], ['a', 'b', 'c'])
  if (a === undefined || b === undefined || c === undefined || d === undefined) throw new Error('four were planned')
  const heard: string[] = []
  const hear = async (...lines: readonly (string | Promise<string>)[]): Promise<void> => {
    heard.push(...(await Promise.all(lines)))
  }
  expect(await a.run(look)).toMatch(/, healthy\n[\s\S]*\{"health":"true"\}$/)

  // Of a member that runs, and of strangers.
  await a.run('muster set /_hidden/x 1; muster set /shown 1')
  expect(await a.run('muster ls --recursive /')).toBe('/shown\n')
  expect(await a.run('muster get /_hidden/x')).toBe('1\n')
  await hear(
    said(a, `${RUN}musterd`),
    said(
      d,
      `${RUN}musterd --initial-cluster a=http://10.0.0.1:2380,d=http://10.0.0.4:2380 --initial-cluster-state existing`,
    ),
    said(
      d,
      `${RUN}musterd --data-dir busy --initial-cluster d=http://10.0.0.4:2380 --listen-client-urls http://10.0.0.1:2379`,
    ),
    said(a, `head -c 11000000 /dev/zero | tr '\\0' a | muster set /long`),
  )
  const stranger = await d.start(
    `${RUN}musterd --data-dir strange --initial-cluster a=http://10.0.0.1:2380,d=http://10.0.0.4:2380`,
  )
  await stranger.untilOutput(/MUSTER_PEER_CLUSTER/)
  await hear(stranger.stderr)
  await stranger.end()
  const empty = await d.start(
    `${RUN}musterd --data-dir empty --damaged-data rejoin --initial-cluster d=http://10.0.0.4:2380,e=http://10.0.0.4:2381`,
  )
  await empty.untilOutput(/this member has no data/)
  await hear(empty.stderr)
  await empty.end()

  // A history of a few events.
  await d.run('sed -i /INITIAL_CLUSTER/d /etc/default/musterd; echo MUSTER_EVENT_HISTORY=5 >>/etc/default/musterd')
  await d.run('systemctl start musterd; for n in 1 2 3 4 5 6 7 8 9; do muster set /k $n; done')
  const old = await fetch(`${d.url}/v2/keys/k?wait=true&waitIndex=3`)
  await hear(`error ${old.status === 400 ? 401 : old.status} ${await old.text()}`)
  await d.run('systemctl stop musterd; truncate --size 20 /var/lib/musterd/db/store/keys-*/MANIFEST-*')
  await hear(said(d, `${RUN}musterd`))

  // Users are on.
  await a.run('muster user add root:p; muster auth enable')
  await hear(said(a, 'muster get /shown'))
  await a.run('muster -u root:p auth disable')

  // No majority.
  await Promise.all([b.run('systemctl stop musterd'), c.run('systemctl stop musterd')])
  await eventually('no leader', async () => !(await fetch(`${a.url}/health`)).ok)
  expect((await fetch(`${a.url}/v2/keys/shown`)).status).toBe(200)
  const write = async (): Promise<string> => (await fetch(`${a.url}/v2/keys/k?value=1`, { method: 'PUT' })).text()
  const health = async (): Promise<string> => (await fetch(`${a.url}/health`)).text()
  await hear(write(), health(), said(a, 'muster status'), said(a, 'muster --no-sync set /k 1'))
  await a.run('systemctl stop musterd')
  const waiting = await a.start(`${RUN}musterd`)
  // In full: a slow start says "clients are not served yet" while it loads, before it has dialled anybody.
  await waiting.untilOutput(/clients are not served yet: this member waits/)
  await waiting.untilOutput(/MUSTER_PEER_REFUSED/)
  await hear(waiting.stderr)
  await waiting.end()
  await hear(said(a, 'muster get /k'))

  // Lines of tables are folded.
  const text = heard.join('\n').replaceAll(/\s+/g, ' ')
  expect(quoted(ON_MEMBERS).filter((phrase) => !text.includes(phrase))).toEqual([])
  expect(quoted(ON_MEMBERS).length).toBeGreaterThanOrEqual(15)
})
