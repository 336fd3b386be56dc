/** Tests programs under muster in unusual surroundings: another uid, a socket unit, PID 1, a port in use, a laptop and etcd. */
import { spawnSync } from 'node:child_process'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { listProcesses } from '../../../src/platform/process-table.ts'
import { NODE } from '../../support/child.ts'
import { clusterOfFile } from '../../support/cluster.ts'
import { MUSTERD, quoted } from '../../support/commands.ts'
import { takeDatagrams } from '../../support/datagrams.ts'
import { startEtcd } from '../../support/etcd.ts'
import { eventually } from '../../support/eventually.ts'
import { openPage } from '../../support/page-shell.ts'
import { startRunRig, WITNESS } from '../../support/run-rig.ts'
import { COMMANDS, prepareWrapped, SYSTEMS, startWrapped, WRAPPERS } from '../../support/wrapped-programs.ts'

const cluster = clusterOfFile({ members: 1 })
const prepare = (command, wrapper, options?) => prepareWrapped(cluster().urls[0], command, wrapper, options)
const childrenOf = (pid: number) => listProcesses().filter(({ parent }) => parent === pid)
const isListed = async (name: string) =>
  (await (await fetch(`${cluster().urls[0]}/v1/health/service/${name}?passing`)).json()).length > 0

test.for(COMMANDS)('%s starts its program under a uid that has no passwd entry and no home', async (command) => {
  const { run, line } = await prepare(command, { command: 'id -u' })
  expect(spawnSync('getent', ['passwd', '54321']).status).toBe(2)
  const user = 'unshare --user --map-user=54321 --map-group=54321 env -u HOME -u MUSTER_RUNTIME_DIR TMPDIR="$PWD"'
  expect(await run(`${user} ${line}`)).toBe('54321\n')
})

test.for(COMMANDS)('%s hands the socket of a socket unit on to its program', async (command) => {
  const { start, line, port } = await prepare(command, WRAPPERS.exec)
  const passed = 'PATH MUSTER_ENDPOINTS MUSTER_RUNTIME_DIR'.split(' ').map((name) => `-E ${name}`)
  const child = start(`systemd-socket-activate ${passed.join(' ')} --listen 127.0.0.1:${port} ${line}`)
  await child.untilOutput(/Listening on/)
  expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('served')
  expect(child.stderr).not.toContain('already listens')
})

test.for([
  ['run', '/proc'],
  ['register', 'neither'],
])(
  '%s names an orphan that holds its port, and starts and lists nothing until it is gone, with %s',
  async ([command, system]) => {
    const first = await startWrapped(cluster().urls[0], command, WRAPPERS.plain, { system, flags: '--ttl 3' })
    onTestFinished(() => void spawnSync('kill', ['-KILL', '--', `-${first.parent}`]))
    for (const { pid } of childrenOf(first.child.pid)) if (pid !== first.parent) process.kill(pid, 'SIGKILL')
    first.child.kill('SIGKILL')
    await eventually('the first agent to be gone', () => !listProcesses().some(({ pid }) => pid === first.child.pid))
    const second = first.start(`${SYSTEMS[system]} ${first.line}`)
    const [, cure] = await second.untilOutput(/"\.\/start" has outlived an earlier muster.* "(kill .*)"\. Until then/)
    await eventually('the old address to go', async () => !(await isListed(first.name)))
    expect(second.stdout).toBe('')
    await first.run(cure)
    await second.untilOutput(/^serving/)
    await eventually('the new address', () => isListed(first.name))
    expect(second.stderr).not.toMatch(/already listens|EADDRINUSE/)
  },
)

test("a program that fails on another process's port is never listed", async () => {
  const script = '#!/bin/sh\nsleep 1; exit 9'
  const { start, line, port, name } = await prepare('run', { script })
  const stranger = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1')
  onTestFinished(() => void stranger.close())
  const child = start(line).mayFail()
  while (child.running) expect(await isListed(name)).toBe(false)
  expect([child.exit.code, child.stderr]).toEqual([9, expect.stringContaining(`already listens on 127.0.0.1:${port}`)])
})

test("a successful job's background process keeps running and is named, but a failed job's is stopped", async () => {
  const job = (status) => ({ command: `sh -c 'sleep 600 >/dev/null 2>&1 & echo $!; exit ${status}'` })
  for (const status of [0, 3]) {
    const { start, line } = await prepare('lock', job(status))
    const child = start(line)
    expect((await child.exited).code).toBe(status)
    const pid = Number(child.stdout)
    const isLeft = listProcesses().some((one) => one.pid === pid && one.state !== 'Z')
    if (isLeft) process.kill(pid, 'SIGKILL')
    expect([isLeft, child.stderr.includes(`left these processes running: ${pid}`)]).toEqual([
      status === 0,
      status === 0,
    ])
  }
})

test('as PID 1 without node:ffi, orphans are reaped, and input, variables, signals and the status pass', async () => {
  const script = `#!/bin/bash
    trap 'exit 7' TERM
    for i in 1 2 3; do (true &); done
    read -r line; echo "$line $(printenv a.b) \${MUSTER_INIT_COMMAND-hidden} $1"
    while :; do sleep 0.1; done`
  const { start, line } = await prepare('env', { script })
  const older = line.replace(
    'muster',
    `${quoted(NODE, '--no-experimental-ffi', MUSTERD, 'muster')} --username me:s3cret`,
  )
  const child = start(`env a.b=dotted unshare -rpf --mount-proc --kill-child ${older} "it's" <<<typed`)
  await child.untilOutput(/\n/)
  expect(child.stdout).toBe("typed dotted hidden it's\n")
  const [first] = childrenOf(child.pid)
  expect(first.commandLine()).not.toContain('s3cret')
  await eventually('only muster to be left', () => childrenOf(first.pid).length === 1)
  process.kill(first.pid, 'SIGTERM')
  expect((await child.exited).code).toBe(7)
})

test("run extends systemd's timeouts for a start and a stop to its own", async () => {
  const { start, line, folder } = await prepare('run', WRAPPERS.none, {
    flags: '--start-timeout 10m --kill-timeout 1h',
  })
  const take = takeDatagrams(join(folder, 'notify'))
  const taken: string[] = []
  const heard = () => taken.push(...take()) && taken.join('\n')
  const child = start(`env NOTIFY_SOCKET="$PWD/notify" ${line}`)
  await expect.poll(heard).toMatch(/EXTEND_TIMEOUT_USEC=2420000000\nREADY=1/)
  process.kill(child.pid, 'SIGTERM')
  await expect.poll(heard).toMatch(/READY=1.*EXTEND_TIMEOUT_USEC=3620000000$/s)
})

test.for([
  ['env', '--kill-timeout 1h', 3_615_000_000],
  ['render', '--kill-timeout 1h', 3_615_000_000],
  ['register', '--shutdown-timeout 10m', 615_000_000],
])(
  "%s %s extends systemd's timeout for a stop, and leaves readiness to its program",
  async ([command, flags, micros]) => {
    const { start, line, folder } = await prepare(command, WRAPPERS.none, { flags })
    const take = takeDatagrams(join(folder, 'notify'))
    const child = start(`env NOTIFY_SOCKET="$PWD/notify" ${line}`)
    await child.untilOutput(/^serving/m)
    process.kill(child.pid, 'SIGTERM')
    await child.exited
    expect(take()).toEqual([`STATUS=stopping the program\nEXTEND_TIMEOUT_USEC=${micros}`])
  },
)

test('the page on local development works: a change restarts the program, and the shell overrides a key', async () => {
  const { blocks, start, run, addFile } = await openPage('development.md', 4, cluster().urls[0])
  await addFile('shop', '#!/bin/sh\necho "$GREETING $DB_URL"; exec sleep 600', 0o755)
  await run(blocks[0])
  const first = start(`exec ${blocks[1]}`)
  await first.untilOutput(/^hello postgres:\/\/db\./m)
  await run(blocks[2])
  await first.untilOutput(/^hi postgres:\/\/db\./m)
  first.kill('SIGINT')
  await first.exited
  const second = start(blocks[3])
  await second.untilOutput(/^hi postgres:\/\/localhost/m)
  expect(second.stderr).toMatch(/override these keys.*DB_URL/)
  await expect(run('muster ls /_rollouts/shop')).rejects.toThrow(/not found/)
})

test.for(['sleep 1', "/bin/sh -c 'sleep 1'"])(
  'if a key named path hides the command of "%s", the error names that key',
  async (command) => {
    const rig = await startRunRig(cluster(), 'lost')
    await rig.set('/data', 'path')
    await expect(rig.run(`muster env /config/lost -- ${command}`)).rejects.toThrow(
      /with 127: .*a key named "path" has replaced/s,
    )
  },
)

test('run --no-group registers, configures and restarts a program on etcd', async () => {
  const etcd = await startEtcd()
  onTestFinished(() => etcd.end())
  const rig = await startRunRig({ urls: [`http://127.0.0.1:${etcd.port}`] }, 'old')
  const copy = await rig.copy('--no-group', WITNESS)
  await rig.passing(1)
  await rig.set('two')
  await rig.saw(copy, 'start one unlisted, TERM unlisted, start two unlisted')
  await rig.passing(1)
})
