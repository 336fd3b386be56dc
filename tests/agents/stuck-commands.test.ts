/** Commands that an agent repeats, and may not kill. */
import { rm, writeFile } from 'node:fs/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { checkCommand } from '../../src/agents/register/checks/command-check.ts'
import { runCommand } from '../../src/agents/render/shell.ts'
import { STUCK_RUNS_MAX } from '../../src/platform/stuck-commands.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir } from '../support/scratch.ts'

const never = new AbortController().signal
const said = (end) => (end.ok ? end.output : end.how)
let runs = 0

test.each([
  ['a health check', (command, signal) => checkCommand(command, signal).then(({ output }) => output)],
  ['a reload', (command, signal) => runCommand(command, 60_000, signal).then(said)],
  [
    'a check_cmd with changing text',
    (command, signal) => runCommand(`${command} # ${++runs}`, 60_000, signal, command).then(said),
  ],
])('%s is not started while too many of its runs are stuck, and is again when they end', async (_, run) => {
  const hold = `${await scratchDir()}/hold`
  await writeFile(hold, '')
  const command = `while [ -e ${hold} ]; do sleep 0.5; done; echo fine`
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true)
  onTestFinished(() => kill.mockRestore())

  const ends = await Promise.all(Array.from({ length: STUCK_RUNS_MAX }, () => run(command, AbortSignal.abort())))
  for (const end of ends) expect(end).toMatch(/and cannot be killed/)
  expect(await run(command, AbortSignal.abort())).toMatch(/was not started: 32 earlier runs .* process \d+/)
  expect(await run('echo other', never)).toBe('other')

  await rm(hold)
  await eventually('it runs again', async () => (await run(command, never)) === 'fine')
})
