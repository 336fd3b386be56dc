/**
 * docs/troubleshooting.md is true: its commands run, and whatever it quotes in a first column is what programs say when that trouble is made.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../support/child.ts'
import { eventually } from '../../support/eventually.ts'
import { type Machine, startMachines } from '../../support/muster-machines.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

const PAGE = 'docs/troubleshooting.md'
const RUN = 'set -a; . /etc/default/musterd; set +a; '

/** Quoted in a first column, and made where the text behind it says. */
const MADE_ELSEWHERE: Readonly<Record<string, string>> = {
  'this member was removed from the cluster': 'tests/e2e/cluster/members.test.ts',
  'a newer muster wrote it': 'tests/disk/database.test.ts',
  'etcdserver: too many requests': 'tests/http/keys',
}
/** What the reader asks, not what is answered. */
const QUESTIONS = ['/health', 'muster', 'muster status', 'musterd', 'reason', 'get', '_', 'waitIndex']

/** What the first columns quote. */
function quoted(): readonly string[] {
  const rows = readFileSync(join(ROOT, PAGE), 'utf8').matchAll(/^\| ([^|]*) \|/gm)
  const all = [...rows].flatMap(([, cell = '']) => [...cell.matchAll(/`([^`]+)`/g)].map(([, text = '']) => text))
  return [...new Set(all)].filter((text) => !QUESTIONS.includes(text) && MADE_ELSEWHERE[text] === undefined)
}

/** What a command says, whatever it ends with. */
async function said(machine: Machine, commands: string): Promise<string> {
  const child = await machine.start(commands)
  await child.exited
  return child.stdout + child.stderr
}

test('each trouble of the page looks as it says', async () => {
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

  // A history of a few events.
  await d.run('sed -i /INITIAL_CLUSTER/d /etc/default/musterd; echo MUSTER_EVENT_HISTORY=5 >>/etc/default/musterd')
  await d.run('systemctl start musterd; for n in 1 2 3 4 5 6 7 8 9; do muster set /k $n; done')
  const old = await fetch(`${d.url}/v2/keys/k?wait=true&waitIndex=3`)
  await hear(`error ${old.status === 400 ? 401 : old.status} ${await old.text()}`)
  await d.run('systemctl stop musterd; truncate --size 20 /var/lib/musterd/db/store/keys-*/MANIFEST-*')
  await hear(said(d, `${RUN}musterd`))

  // Users are on.
  await a.run('muster user add root:p; muster auth enable; muster -u root:p role revoke guest --path "/*" --readwrite')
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
  expect(quoted().filter((phrase) => !text.includes(phrase))).toEqual([])
  expect(quoted().length).toBeGreaterThanOrEqual(15)
})
