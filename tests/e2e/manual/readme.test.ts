/**
 * Verifies the README: its commands run in order and print the output that is shown below them.
 *
 * Ports are replaced with free ones, and output that varies between runs (expiry times) is masked. A long-running command is started as
 * written, with extra flags that keep it off the fixed ports and out of this folder.
 *
 * With NEW_MACHINE=yes, the commands run on Node.js 20 in a fresh clone of the last commit, using the executables that the README installs.
 */
import { execFileSync } from 'node:child_process'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import type { Child, ChildOptions } from '../../support/child.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { newMachine } from '../../support/new-machine.ts'
import { commandBlocks, fileBlocks } from '../../support/page-blocks.ts'
import { openShell } from '../../support/page-shell.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const IS_NEW_MACHINE = process.env['NEW_MACHINE'] === 'yes'
/** Enough for the first start, which installs everything. */
const START_MS_MAX = 240_000
/** Commands that only a new machine runs, and what is added to them: all tests would take minutes, and CI has run them. */
const ONLY_WHEN_NEW: Readonly<Record<string, string>> = {
  'npm install --global .': '',
  'npm test': ' -- tests/raft/election.test.ts',
}

/** Blocks that keep running in a terminal of their own. */
const AGENT = /^muster (run|render) /m

/** The columns of a table are as wide as its ports. */
function masked(output: string): string {
  return output
    .trim()
    .replaceAll(/ +/g, ' ')
    .replaceAll(/"expiration":"[^"]+"/g, '"expiration":"T"')
}

/** Starts `npm …` with more arguments for what it runs. */
function startNpm(command: string, words: readonly string[], machine: ChildOptions): Child {
  return startChild('npm', [...command.split(' ').slice(1), '--', ...words], { ...machine, group: true })
}

/** `npm start` on the given client port. */
async function startSingle(command: string, folder: string, port: number, machine: ChildOptions): Promise<Child> {
  const clients = `http://127.0.0.1:${port}`
  const peers = `http://127.0.0.1:${await freePort()}`
  const flags = [
    ...['--data-dir', join(folder, 'single')],
    ...['--listen-client-urls', clients, '--advertise-client-urls', clients],
    ...['--listen-peer-urls', peers, '--initial-advertise-peer-urls', peers],
  ]
  const child = startNpm(command, flags, machine)
  await child.untilOutput(/^musterd is ready: /m, START_MS_MAX)
  return child
}

/** `npm run cluster` on the given client ports. */
async function startThree(
  command: string,
  folder: string,
  ports: readonly number[],
  machine: ChildOptions,
): Promise<Child> {
  const peers = [await freePort(), await freePort(), await freePort()]
  const places = [
    '--client-ports',
    ports.join(','),
    '--peer-ports',
    peers.join(','),
    '--data-dir',
    join(folder, 'three'),
  ]
  const child = startNpm(command, places, machine)
  for (const name of ['m1', 'm2', 'm3']) await child.untilOutput(new RegExp(`^${name} \\| musterd is ready: `, 'm'))
  const url = `http://127.0.0.1:${ports[0]}/health`
  await eventually('three members to be healthy', async () => (await fetch(url)).ok)
  return child
}

test('every command of the README works, and prints what the README shows', { timeout: 2 * START_MS_MAX }, async () => {
  const folder = await scratchDir()
  const ports = [await freePort(), await freePort(), await freePort()]
  const servicePorts = { 8080: await freePort(), 8000: await freePort() }
  const withPorts = (text: string) =>
    text
      .replaceAll(/\b(8080|8000)\b/g, (port) => servicePorts[port])
      .replaceAll(/\b(2379|22379|32379)\b/g, (port) => String(ports[['2379', '22379', '32379'].indexOf(port)]))
  const machine: ChildOptions = IS_NEW_MACHINE ? await newMachine() : {}
  const {
    run,
    start,
    folder: cwd,
  } = await openShell({ ...machine.env, MUSTER_ENDPOINTS: `http://127.0.0.1:${ports[0]}` })
  if (IS_NEW_MACHINE) expect(await run('node --version; command -v muster || echo none')).toMatch(/^v20\..*\nnone\n$/)
  for (const { path, text } of fileBlocks('README.md')) {
    await mkdir(dirname(join(cwd, path)), { recursive: true })
    await writeFile(join(cwd, path), withPorts(text))
  }
  let running: Child | undefined
  const agents: Child[] = []

  for (const { commands, shown } of commandBlocks('README.md')) {
    if (commands in ONLY_WHEN_NEW) {
      if (IS_NEW_MACHINE) await run(`cd ${machine.cwd}; ${commands}${ONLY_WHEN_NEW[commands]}`)
    } else if (commands === 'npm start') {
      running = await startSingle(commands, folder, ports[0] ?? 0, machine)
      const page = await fetch(`http://127.0.0.1:${ports[0]}/`, { headers: { accept: 'text/html' } })
      expect([page.status, page.url]).toEqual([200, expect.stringContaining('/muster/console/')])
    } else if (commands === 'npm run cluster') {
      // To npm alone, as a supervisor would send it. The port is free again only if it reached the member.
      await stop(running, ({ pid }) => process.kill(pid, 'SIGTERM'))
      running = await startThree(commands, folder, ports, machine)
    } else if (AGENT.test(commands)) {
      agents.push(start(`PATH=$PATH:/usr/sbin\n${withPorts(commands).replace(AGENT, 'exec $&')}`))
    } else if (agents.length > 0 && shown !== undefined) {
      await expect
        .poll(async () => masked(await run(withPorts(commands))), { timeout: 30_000 })
        .toBe(masked(withPorts(shown)))
    } else {
      const output = await run(withPorts(commands))
      if (shown !== undefined) expect(masked(output), commands).toBe(masked(withPorts(shown)))
      else expect(output, commands).not.toContain('errorCode')
    }
  }
  for (const agent of agents) agent.kill('SIGINT')
  await Promise.all(agents.map((agent) => agent.exited))
  await stop(running, (child) => child.kill('SIGINT'))
  if (IS_NEW_MACHINE)
    expect(execFileSync('git', ['status', '--porcelain'], { cwd: machine.cwd, encoding: 'utf8' })).toBe('')
})

/** What was started has to end cleanly, and by itself. */
async function stop(child: Child | undefined, signal: (child: Child) => void): Promise<void> {
  if (child === undefined) throw new Error('the README starts nothing')
  signal(child)
  expect(await child.exited).toEqual({ code: 0, signal: null })
}
