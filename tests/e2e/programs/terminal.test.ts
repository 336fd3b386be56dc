/** Tests programs under muster in a real pseudo-terminal: prompts, Ctrl-C, job control and a hangup. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { exists, listProcesses } from '../../../src/platform/process-table.ts'
import { clusterOfFile } from '../../support/cluster.ts'
import { quoted } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { memberArgs, planMembers } from '../../support/member-process.ts'
import { Terminal } from '../../support/terminal.ts'
import { COMMANDS, eventsIn, prepareWrapped, WRAPPERS } from '../../support/wrapped-programs.ts'

const cluster = clusterOfFile({ members: 1 })
const stateOf = (pid: number) => listProcesses().find((one) => one.pid === pid)?.state ?? 'Z'

/** An interactive shell with job control, in the folder of the wrapper. */
async function openTerminal(command: string, wrapper, flags = '') {
  const rig = await prepareWrapped(cluster().urls[0], command, wrapper, { flags })
  const variables = await rig.run('env -0')
  const env = Object.fromEntries(variables.split('\0').map((one) => one.split(/=(.*)/s, 2)))
  const terminal = new Terminal(`cd ${quoted(rig.folder)} && exec bash --norc -i`, {
    ...env,
    TERM: 'dumb',
    HISTFILE: '',
  })
  const serving = async () => (await terminal.untilShown(/serving (\d+) (\d+)/)).slice(1).map(Number)
  return { ...rig, terminal, serving }
}

test.for(COMMANDS)(
  'under %s, a program reads a password from /dev/tty, and survives Ctrl-Z and fg',
  async (command) => {
    const script = '#!/bin/sh\necho "password for $$:"; read word </dev/tty; echo "got $word"'
    const { terminal, line } = await openTerminal(command, { script })
    terminal.type(`${line}\n`)
    const [, pid] = await terminal.untilShown(/password for (\d+):/)
    terminal.type('\x1a')
    await terminal.untilShown(/Stopped/)
    await eventually('the script to pause', () => stateOf(Number(pid)) === 'T')
    terminal.type('fg; echo status $?\nsesame\n')
    await terminal.untilShown(/got sesame.*status 0/s)
  },
)

test.for(COMMANDS)('under %s, Ctrl-C cancels a statement of a Python console, and does not end it', async (command) => {
  const flags = ['register', 'lock'].includes(command) ? '' : '--kill-timeout 100ms'
  const { terminal, line } = await openTerminal(command, { command: 'python3 -q' }, flags)
  terminal.type(`${line}; echo status $?\n`)
  await terminal.untilShown(/>>> /)
  terminal.type('import time; print("wait" + "ing", flush=True); [time.sleep(0.05) for _ in range(9999)]\n')
  await terminal.untilShown(/waiting\r/)
  terminal.type('\x03')
  await terminal.untilShown(/KeyboardInterrupt/)
  // This statement outlasts the time in which muster would stop the console.
  terminal.type('time.sleep(1); exit(7)\n')
  expect((await terminal.untilShown(/status (\d+)/))[1]).toBe('7')
})

test.for(COMMANDS)('under %s, Ctrl-C reaches the server behind a script once, and is no crash', async (command) => {
  const { terminal, line, serving, run, name } = await openTerminal(command, WRAPPERS['forwards and ends'])
  terminal.type(`${line}; echo status $?\n`)
  await serving()
  terminal.type('\x03')
  await terminal.untilShown(/status 130/)
  expect(eventsIn(terminal.shown)).toBe('got INT, finished')
  expect(await run(`muster discover ${name} --all || true`)).not.toContain('critical')
})

test('an interactive shell under muster run has job control', async () => {
  const { terminal, line } = await openTerminal('run', { command: "env PS1='inner: ' bash --norc -i" })
  terminal.type(`${line}; echo status $?\n`)
  await terminal.untilShown(/\ninner: /)
  terminal.type(`sh -c 'echo "sleep"ing; exec sleep 600'\n`)
  await terminal.untilShown(/sleeping/)
  terminal.type('\x1a')
  await terminal.untilShown(/Stopped.*inner: /s)
  terminal.type('disown %1; exit 7\n')
  await terminal.untilShown(/status 7/)
})

test.for(['muster', 'the script'])(
  'on a terminal, the server does not outlive %s when that is killed',
  async (victim) => {
    const script = WRAPPERS.plain.script.replace('\n', '\necho "agent $PPID"\n')
    const { terminal, line, serving, port } = await openTerminal('run', { script })
    terminal.type(`${line}\n`)
    const [server, parent] = await serving()
    await terminal.untilShown(/passing/)
    expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('served')
    process.kill(victim === 'muster' ? Number((await terminal.untilShown(/agent (\d+)/))[1]) : parent, 'SIGKILL')
    await eventually('the server to exit', () => stateOf(server) === 'Z')
  },
)

test('under nohup, a member, an agent and its program survive the hangup of their terminal', async () => {
  const script = '#!/bin/sh\necho $$ $PPID $(ps -o sid= $PPID) >pids; exec sleep 600'
  const { terminal, line, folder, set } = await openTerminal('env', { script })
  const [spec] = await planMembers(['solo'], folder)
  terminal.type(`nohup musterd ${quoted(...memberArgs(spec))} >member.log 2>&1 & echo member $!\n`)
  terminal.type(`nohup ${line} >agent.log 2>&1 &\n`)
  const member = Number((await terminal.untilShown(/member (\d+)/))[1])
  const read = (name: string) => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : '')
  await eventually('both to run', () => read('member.log').includes('is ready') && read('pids').endsWith('\n'))
  const [program, agent, shell] = read('pids').split(' ').map(Number)
  onTestFinished(() => [member, agent].filter(exists).forEach((pid) => void process.kill(pid, 'SIGKILL')))
  // The shell passes the hangup on to its jobs.
  process.kill(shell, 'SIGHUP')
  await terminal.exited
  await eventually('the agent to see the hangup', () => read('agent.log').includes('not forwarded'))
  process.kill(member, 'SIGTERM')
  await eventually('a graceful stop of the member', () => read('member.log').includes('stopping'))
  await set('two')
  await eventually('a restart by the same agent', () => Number(read('pids').split(' ')[0] || program) !== program)
  expect(read('agent.log')).toContain('restarting the program')
})
