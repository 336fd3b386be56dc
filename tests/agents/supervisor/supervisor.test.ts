/** Tests that only one process of a supervised program runs at a time, however often a restart is requested. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { eventually, NEVER_MS } from '../../support/eventually.ts'
import { scratchDir } from '../../support/scratch.ts'

test('concurrent restart requests restart the program once, and only one process runs at a time', async () => {
  const file = join(await scratchDir(), 'started')
  const script = `echo $$ >>${file}; while :; do sleep 0.05; done`
  const command = new Supervisor({ program: { argv: ['sh', '-c', script] } })
  onTestFinished(() => command.stop())
  const started = async () => (await readFile(file, 'utf8').catch(() => '')).trim().split('\n').filter(Boolean)
  await command.start()
  await eventually('the first', async () => (await started()).length === 1)
  await Promise.all([command.start(), command.start()])
  await eventually('the second', async () => (await started()).length > 1)
  await command.start()
  await eventually('the third', async () => (await started()).length > 2)
  const pids = (await started()).map(Number)
  onTestFinished(() => pids.filter(isAlive).forEach((pid) => void process.kill(pid, 'SIGKILL')))
  expect(pids).toHaveLength(3)
  expect(pids.filter(isAlive)).toEqual([pids[2]])
})

test('if the program cannot be signalled, every reload and restart fails, and stop() waits for its exit', async () => {
  const file = join(await scratchDir(), 'pid')
  const command = new Supervisor({ program: { argv: ['sh', '-c', 'echo $$ >"$0"; exec sleep 600', file] } })
  await command.start()
  const pid = await eventually('its pid', async () => Number(await readFile(file, 'utf8')) || undefined)
  const refused = vi.spyOn(process, 'kill').mockImplementation(() => {
    throw Object.assign(new Error('kill EPERM'), { code: 'EPERM' })
  })
  const said = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => void vi.restoreAllMocks())
  for (let time = 0; time < 2; time += 1) {
    await expect(command.reload('SIGHUP')).rejects.toThrow(`cannot signal process ${pid}: kill EPERM`)
    await expect(command.start()).rejects.toThrow(`cannot signal process ${pid}: kill EPERM`)
  }
  const ended = command.stop()
  await eventually('the word of it', () =>
    said.mock.calls.some(([text]) => String(text).includes('waiting until it ends')),
  )
  refused.mockRestore()
  process.kill(pid, 'SIGUSR1')
  await ended
  expect(await command.done).toBe(128 + 10)
})

test.each([
  ['ignores its stop signal is killed with one warning', 'trap "" TERM', 100, 128 + 9, 1],
  ['is stopped by its signal causes no warning', ':', NEVER_MS, 128 + 15, 0],
])('a program that %s', async (_, prelude, killTimeoutMs, status, warnings) => {
  const file = join(await scratchDir(), 'ready')
  const warn = vi.fn()
  const argv = ['sh', '-c', `${prelude}; echo yes >"$0"; exec sleep 600`, file]
  const command = new Supervisor({ program: { argv }, settings: { killTimeoutMs }, log: { warn } })
  onTestFinished(() => command.stop())
  await command.start()
  await eventually('its start', () => existsSync(file))
  expect(await command.stop()).toBe(status)
  expect(warn.mock.calls).toEqual(Array(warnings).fill([{}, expect.stringMatching(/0\.1 s .*--kill-timeout/)]))
})

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
