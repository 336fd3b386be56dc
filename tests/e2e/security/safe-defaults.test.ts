/**
 * Runs every CLI command with its defaults: against a stale member, with an extra argument, and in a cluster that holds a secret and
 * malicious text.
 */
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { fullProgram } from '../../../bin/muster/main.ts'
import { NODE } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { MUSTER, quoted } from '../../support/commands.ts'
import { confd } from '../../support/confdir.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeEngine } from '../../support/fake-engine.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'
import { startSeveredCluster } from '../../support/severed-cluster.ts'

/** The value of a key. Only commands that are asked for values may show it. */
const STORED = 'Zq9-stored'
/** In logins, in the environment and in the output of a check. Nothing may show or store it, but for an agent's own log of that output. */
const PRIVATE = 'Zq9-private'
const HOSTILE = '$(touch ran)\x1b]0;title\x07\x9b2J'
const HUGE_MS = 600_000

/**
 * In this order each of them works. In a line, `HOSTILE`, `STORED` and `PRIVATE` stand for those texts, and `$NAME` for what `variablesOf` gives.
 *
 * - `shows`: it is asked for the stored value.
 * - `local`: it needs no current data, and may succeed at a stale member.
 * - `fails`: for a reason of its own.
 * - `until`: it keeps running to the end of the table, and has done its work when it has printed that.
 */
const TABLE: readonly [string, { shows?: true; local?: true; fails?: true; until?: RegExp }?][] = [
  ['set /config/web/motd HOSTILE'],
  ['mk /config/HOSTILE HOSTILE'],
  ['update /config/HOSTILE HOSTILE'],
  ['get /config/HOSTILE'],
  ['get /config/web/password', { shows: true }],
  ['get /HOSTILE', { fails: true }],
  ['ls --recursive /config'],
  ['watch /config/web/motd --after-index 1'],
  ['exec-watch /config/web/motd --after-index 1 -- echo ran-once', { until: /ran-once/ }],
  ['history --json --no-values /config'],
  ['history /config', { shows: true }],
  ['rm /config/HOSTILE'],
  ['purge /config/HOSTILE'],
  ['mkdir /HOSTILE'],
  ['updatedir /HOSTILE --ttl 600'],
  ['rmdir /HOSTILE'],
  ['setdir /HOSTILE'],
  ['apply settings.json --prefix /config/HOSTILE --yes'],
  ['apply settings.json --prefix /config/web --prune --dry-run', { fails: true }],
  ['apply settings.json --prefix /config/web --prune --yes'],
  ['revert /config/web --yes'],
  ['rollout status HOSTILE', { fails: true }],
  ['rollout retry HOSTILE', { fails: true }],
  ['rollout accept HOSTILE', { fails: true }],
  ['env --onetime /config/web -- true'],
  ['render --onetime --confdir $CONFDIR'],
  ['render --onetime --noop --confdir $CONFDIR'],
  ['register db --id db-1 --host 127.0.0.1 --port 5432 --permanent'],
  [
    'register api --host 127.0.0.1 --port 1 --check-user probe:PRIVATE --check http://127.0.0.1:1/up?token=PRIVATE',
    { until: /ECONNREFUSED|refused/ },
  ],
  ['run shop --host 127.0.0.1 --port $PORT -- echo ran-once', { until: /ran-once/ }],
  ['registrator -ip 10.0.0.5 --docker $ENGINE', { until: /cache/ }],
  ['discover'],
  ['discover odd --all'],
  ['discover odd --all -o json'],
  ['drain odd HOSTILE', { fails: true }],
  ['undrain HOSTILE', { fails: true }],
  ['expire HOSTILE', { fails: true }],
  ['deregister db db-1'],
  ['dns --listen 127.0.0.1:$DNS', { until: /127\.0\.0\.1:\d+/ }],
  ['ambassador odd --listen 127.0.0.1:$AMBASSADOR', { until: /127\.0\.0\.1:\d+/ }],
  ['agent status', { local: true }],
  ['agent resync', { local: true }],
  ['agent drain HOSTILE', { fails: true }],
  ['agent undrain HOSTILE', { fails: true }],
  ['lock --wait 5s HOSTILE -- true'],
  ['elect leader HOSTILE -- true'],
  ['elect /elected HOSTILE', { until: /leader/ }],
  ['elect --listen /elected', { until: /touch/ }],
  ['role add HOSTILE'],
  ['role grant HOSTILE --path /HOSTILE --read'],
  ['role get HOSTILE'],
  ['role list'],
  ['role revoke HOSTILE --path /HOSTILE --read'],
  ['--debug user add ann:PRIVATE'],
  ['user grant ann --roles HOSTILE'],
  ['user get ann'],
  ['user list'],
  ['user passwd ann', { fails: true }],
  ['token add ann --note HOSTILE'],
  ['token list'],
  ['token revoke HOSTILE', { fails: true }],
  ['user revoke ann --roles HOSTILE'],
  ['user remove ann'],
  ['role remove HOSTILE'],
  ['service add mail --out mail.json'],
  ['service list'],
  ['service remove mail'],
  ['access apply access.yaml'],
  ['whoami'],
  ['export -o keys.jsonl'],
  ['export', { shows: true }],
  ['import keys.jsonl'],
  ['snapshot save keys.snap'],
  ['snapshot status keys.snap', { local: true }],
  ['snapshot show keys.snap /config/web/motd', { local: true }],
  ['snapshot restore keys.snap --data-dir restored', { local: true }],
  ['backup --backup-dir backup'],
  ['status'],
  ['cluster-health'],
  ['healthcheck'],
  ['endpoint health'],
  ['console --no-open', { local: true }],
  ['completion bash', { local: true }],
  ['init a=10.0.0.1 --dir HOSTILE', { local: true }],
  ['auth disable'],
  ['auth enable'],
  ['member list'],
  ['member promote HOSTILE', { fails: true }],
  ['member update HOSTILE http://127.0.0.1:1', { fails: true }],
  ['member remove HOSTILE', { fails: true }],
  ['member add HOSTILE http://127.0.0.1:1'],
]

function leavesOf(command, path = []) {
  if (command.commands.length === 0) return [{ command, name: path.join(' ') }]
  return command.commands.flatMap((below) => leavesOf(below, [...path, below.name()]))
}

const LEAVES = leavesOf(await fullProgram())

async function plant(url: string): Promise<void> {
  const record = JSON.stringify({ host: '10.0.0.1', port: 80, tags: [HOSTILE], status: 'draining', reason: HOSTILE })
  for (const [key, value] of [
    ['/config/web/password', STORED],
    ['/config/web/motd', 'hello'],
    [`/services/odd/${HOSTILE}`, '10.0.0.1:80'],
    [`/services/odd/_meta/${HOSTILE}`, record],
    [`/services/${HOSTILE}/1`, '10.0.0.1:80'],
  ]) {
    const path = key.split('/').map(encodeURIComponent).join('/')
    const { ok } = await fetch(`${url}/v2/keys${path}`, { method: 'PUT', body: new URLSearchParams({ value }) })
    expect(ok).toBe(true)
  }
}

/** Starts the lines of the table in one folder. */
async function toolFor(options: readonly string[], { onTerminal = false } = {}) {
  const cwd = await scratchDir()
  await writeFile(join(cwd, 'settings.json'), JSON.stringify({ password: `${STORED}-too`, motd: HOSTILE }))
  await writeFile(join(cwd, 'access.yaml'), 'roles:\n  writers:\n    write: [/config/*]\n')
  const engine = await FakeEngine.start()
  onTestFinished(() => engine.stop())
  engine.run({ name: 'cache', ports: { '6379/tcp': 6379 }, env: [`SERVICE_PASSWORD=${PRIVATE}`] })
  const variablesOf = {
    HOSTILE,
    STORED,
    PRIVATE,
    $CONFDIR: await confd('/config/web', '{{getv "/password"}} {{getv "/motd"}}'),
    $ENGINE: `unix://${engine.path}`,
    $PORT: await freePort(),
    $DNS: await freePort(),
    $AMBASSADOR: await freePort(),
  }
  const env = { MUSTER_RUNTIME_DIR: await scratchDir(), NO_COLOR: '1', SHELL: '/bin/sh', DB_PASSWORD: PRIVATE }
  const start = (line: string) => {
    const words = line
      .split(' ')
      .map((word) => word.replace(/HOSTILE|STORED|PRIVATE|\$[A-Z]+/g, (name) => variablesOf[name]))
    const argv = [MUSTER, ...options, ...words]
    // `script` gives the command a session of its own, and agents outlive a hangup.
    const [program, args] = onTerminal
      ? ['script', ['-qefc', `exec setpriv --pdeathsig KILL ${quoted(NODE, ...argv)} </dev/null`, '/dev/null']]
      : [NODE, argv]
    return startChild(program, args, { cwd, env, group: true }).mayFail()
  }
  return { cwd, start }
}

/** Runs the table in a cluster with logins, and shows each output to `look`. */
async function runTable(onTerminal: boolean, look: (line: string, output: string, shows: boolean) => void) {
  const [url] = (await startCluster({ members: 1 })).urls
  await plant(url)
  const login = ['--endpoints', url, '-u', `root:${PRIVATE}`, '--timeout', '30s', '--total-timeout', '60s']
  const { cwd, start } = await toolFor(login, { onTerminal })
  for (const line of ['user add root:PRIVATE', 'auth enable']) expect((await start(line).exited).code).toBe(0)
  let stored = ''
  const ran = []
  for (const [line, { shows = false, fails = false, until } = {}] of TABLE) {
    // It is the last: the new member never starts.
    if (line.startsWith('member add')) stored += await everythingIn(url)
    const child = start(line)
    if (until === undefined) {
      const { code } = await child.exited
      expect.soft(code !== 0, `${line}\n${child.stdout}${child.stderr}`).toBe(fails)
    } else {
      await child.untilOutput(until)
      if (!onTerminal && child.running)
        expect.soft(await readFile(`/proc/${child.pid}/cmdline`, 'utf8').catch(() => ''), line).not.toContain(PRIVATE)
    }
    ran.push({ line, child, shows })
  }
  for (const { line, child, shows } of ran) {
    await child.end()
    look(line, child.stdout + child.stderr, shows)
  }
  expect(stored).toContain(STORED)
  expect(stored).not.toContain(PRIVATE)
  expect(existsSync(join(cwd, 'ran'))).toBe(false)
}

/** Hidden keys too, and what agents have written and removed again. */
async function everythingIn(url: string): Promise<string> {
  const headers = { authorization: `Basic ${btoa(`root:${PRIVATE}`)}` }
  const read = async (path) => (await fetch(`${url}/muster/v1/${path}`, { headers })).text()
  const hidden = ['cache', 'api', 'shop'].map((name) => `history?key=/services/${name}/_meta`)
  return (await Promise.all(['export?path=/', 'history?key=/', ...hidden].map(read))).join()
}

test('the table of test commands covers every CLI command', () => {
  const lines = TABLE.map(([line]) => `${line.replace(/^--debug /, '')} `)
  expect(LEAVES.map(({ name }) => name).filter((name) => !lines.some((line) => line.startsWith(`${name} `)))).toEqual(
    [],
  )
})

test('with piped output, no command prints or stores a secret unless the value was requested', {
  timeout: HUGE_MS,
}, async () => {
  await runTable(false, (line, output, shows) => {
    expect.soft(output, line).not.toContain(PRIVATE)
    expect.soft(output.includes(STORED), `${line}\n${output}`).toBe(shows)
    if (line === 'get /config/HOSTILE') expect(output).toBe(`${HOSTILE}\n`)
  })
})

test('on a terminal, no command prints stored control characters or suggests a command with an unquoted name', {
  timeout: HUGE_MS,
}, async () => {
  let seen = 0
  await runTable(true, (line, output) => {
    seen += Number(output.includes('touch ran'))
    expect.soft(output, line).not.toMatch(/\x1b\]0;title|\x07|\x9b/)
    for (const [command] of output.matchAll(/(?:\bmuster (?!announces )[a-z]+ |\b[A-Z_]+=)[^\n]*?\$\(touch/g))
      expect.soft(command.split("'").length % 2, `${line}: not within quotes: ${command}`).toBe(0)
  })
  expect(seen).toBeGreaterThan(25)
})

test('every command rejects an extra argument before it changes anything', { timeout: HUGE_MS }, async () => {
  const [url] = (await startCluster({ members: 1 })).urls
  const index = async () => (await fetch(`${url}/v2/keys/`)).headers.get('x-etcd-index')
  const before = await index()
  const { start } = await toolFor(['--endpoints', url])
  for (const { command, name } of LEAVES.filter((leaf) => !leaf.command.usage().includes('...'))) {
    const taken = command.usage().replace('[options]', '').match(/\S+/g) ?? []
    const needed = /grant|revoke/.test(name)
      ? ({ user: ['--roles=a'], role: ['--path=/a', '--read'] }[command.parent.name()] ?? [])
      : []
    const child = start([name, ...needed, ...taken.map(() => 'a'), 'PRIVATE'].join(' '))
    expect.soft((await child.exited).code, name).not.toBe(0)
    expect.soft(child.stderr, name).toMatch(/too many arguments|No arguments accepted|Provide an? |Please provide/i)
    expect.soft(child.stdout + child.stderr, name).not.toContain(PRIVATE)
  }
  expect(await index()).toBe(before)
})

test('commands fail against a stale member unless they can fail over to an up-to-date one', {
  timeout: HUGE_MS,
}, async () => {
  const { cluster, wire } = await startSeveredCluster()
  const [fresh, , stale] = cluster.urls
  await plant(fresh)
  const isStale = async (url) => (await fetch(`${url}/v2/keys/`)).headers.has('x-muster-stale-ms')
  await cluster.untilEqual()
  await wire.close()
  await eventually('a stale member', () => isStale(stale))
  await eventually(
    'a write',
    async () => (await fetch(`${fresh}/v2/keys/config/web/motd?value=new`, { method: 'PUT' })).ok,
  )
  await fetch(`${fresh}/v2/keys/services/odd?recursive=true`, { method: 'DELETE' })

  const syncing = await toolFor(['--endpoints', stale])
  // etcdctl's commands begin at any of the members.
  for (const line of [...Array(6).fill('get /config/web/motd'), 'discover']) {
    const child = syncing.start(line)
    expect([(await child.exited).code, child.stdout]).toEqual([
      0,
      line === 'discover' ? expect.not.stringContaining('odd') : 'new\n',
    ])
  }

  const { start } = await toolFor(['--endpoints', stale, '--no-sync', '--timeout', '1s', '--total-timeout', '2s'])
  const told = async (line) => {
    const child = start(line)
    return [(await child.exited).code, child.stdout, child.stderr.includes('may be stale')]
  }
  expect(await told('get /config/web/motd')).toEqual([5, 'hello\n', true])
  expect(await told('get /none')).toEqual([5, '', true])
  expect(await told('get /config/web/motd --allow-stale')).toEqual([0, 'hello\n', true])
  expect(await told('discover odd --all -o json')).toEqual([5, expect.stringContaining('"stale":true'), true])

  // `watch` prints a past event, which stays true. `elect` waits for a majority.
  const lines = TABLE.filter(
    ([line, { local, until } = {}]) => !local && !until && !/^(watch|elect) /.test(line),
  ).values()
  const work = async () => {
    for (const [line] of lines) {
      const child = start(line)
      expect.soft((await child.exited).code, `${line}\n${child.stdout}${child.stderr}`).not.toBe(0)
    }
  }
  await Promise.all(Array.from({ length: 12 }, work))
})
