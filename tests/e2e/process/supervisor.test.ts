/**
 * Tests the behaviour that systemd and containers require of the commands: readiness notification, exit on signals, and reaping of zombie
 * processes.
 */

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type Child, NODE } from '../../support/child.ts'
import { MUSTER, MUSTERD } from '../../support/commands.ts'
import { takeDatagrams } from '../../support/datagrams.ts'
import { eventually } from '../../support/eventually.ts'
import { MemberProcess, type MemberSpec, memberArgs, planMembers } from '../../support/member-process.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

/** As in a container: a first process, and a view of processes of its own. */
const AS_FIRST = ['-rpf', '--mount-proc', '--kill-child']
const hasNamespaces = spawnSync('unshare', [...AS_FIRST, 'true']).status === 0

async function planOne(folder?: string): Promise<MemberSpec> {
  const [spec] = await planMembers(['solo'], folder ?? (await scratchDir()))
  if (spec === undefined) throw new Error('one name gives one member')
  return spec
}

/** A member that runs until the test is over. */
async function startMember(): Promise<MemberProcess> {
  const member = new MemberProcess(await planOne())
  onTestFinished(async () => void (await member.kill()))
  await member.start()
  return member
}

test.each(['a path', 'an abstract name'])(
  'a member sends READY, WATCHDOG and STOPPING notifications to systemd (socket with %s)',
  async (kind) => {
    const folder = await scratchDir()
    const address = kind === 'a path' ? join(folder, 'notify') : `@muster-${process.pid}-${performance.now()}`
    const taken: string[] = []
    const take = takeDatagrams(address)
    const heard = (text: string) => () => taken.push(...take()) > 0 && taken.find((state) => state.includes(text))
    const child = startChild(NODE, [MUSTERD, ...memberArgs(await planOne(folder))], {
      env: { NOTIFY_SOCKET: address, WATCHDOG_USEC: '400000' },
    })
    const ready = await eventually('READY=1', heard('READY=1'))
    // It serves by then, and not just soon.
    expect(child.stdout).toMatch(/^musterd is ready/m)
    expect(ready).toMatch(/^READY=1\nSTATUS=member "solo" \(/)
    taken.length = 0
    await eventually('the watchdog to be fed twice', () => {
      taken.push(...take())
      return taken.filter((state) => state === 'WATCHDOG=1').length >= 2
    })
    child.kill('SIGTERM')
    await eventually('STOPPING=1', heard('STOPPING=1'))
    expect(await child.exited).toEqual({ code: 0, signal: null })
    expect(child.stderr).not.toContain('Experimental')
  },
)

test('SIGUSR1 does not start the Node.js debugger', async () => {
  const member = await startMember()
  member.child.kill('SIGUSR1')
  expect((await fetch(`${member.url}/version`)).ok).toBe(true)
  await member.terminate()
  expect(member.output).not.toContain('Debugger')
})

/** The first process of the namespace that `unshare` made. */
function firstOf(unshare: Child): number | undefined {
  const [child] = childrenOf(unshare.pid)
  return child === undefined ? undefined : child.pid
}

function childrenOf(parent: number): readonly { readonly pid: number; readonly state: string }[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      try {
        const stat = readFileSync(`/proc/${name}/stat`, 'latin1')
        const [state = '', ppid] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
        return Number(ppid) === parent ? [{ pid: Number(name), state }] : []
      } catch {
        return []
      }
    })
}

test.skipIf(!hasNamespaces)(
  'watch, exec-watch and env exit on SIGTERM when running as PID 1 (skipped without unshare)',
  async () => {
    const member = await startMember()
    const commands = [
      ['watch', '--forever', '/x'],
      ['exec-watch', '/x', '--', 'true'],
      ['env', '/', '--', 'sleep', '1000'],
    ]
    for (const words of commands) {
      const child = startChild('unshare', [...AS_FIRST, NODE, MUSTER, '--endpoints', member.url, ...words], {
        group: true,
      })
      // They wait for the member before they wait for signals.
      await eventually(`${words[0]} to ask`, async () => {
        const text = await (await fetch(`${member.url}/metrics`)).text()
        return Number(/^etcd_debugging_store_watchers (\d+)$/m.exec(text)?.[1]) > 0
      })
      process.kill(firstOf(child) ?? Number.NaN, 'SIGTERM')
      await child.exited
      await eventually('its watch to end', async () => {
        const text = await (await fetch(`${member.url}/metrics`)).text()
        return text.includes('etcd_debugging_store_watchers 0\n')
      })
    }
  },
)

test.skipIf(!hasNamespaces)(
  'the CLI reaps orphaned processes when running as PID 1 (skipped without unshare)',
  async () => {
    const member = await startMember()
    // The shell between ends at once, so `sleep` becomes a child of the first process, and dies as one.
    const script = '(sleep 0.3 &) ; (sleep 0.3 &) ; echo begun; exec sleep 1000'
    const words = [NODE, MUSTER, '--endpoints', member.url, 'env', '/', '--', 'sh', '-c', script]
    const child = startChild('unshare', [...AS_FIRST, ...words], { group: true })
    await child.untilOutput(/^begun$/m)
    const first = firstOf(child) ?? Number.NaN
    await eventually('nothing but the command and its guard to be left', () => {
      const children = childrenOf(first)
      return children.length === 2 && children.every(({ state }) => state !== 'Z')
    })
    process.kill(first, 'SIGTERM')
    await child.exited
  },
)
