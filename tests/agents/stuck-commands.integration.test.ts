/** Tests the limit on stuck runs of a command that an agent runs repeatedly but is not permitted to kill. */
import { readFile, rm, writeFile } from 'node:fs/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { checkCommand } from '../../src/agents/register/checks/command-check.ts'
import { runCommand } from '../../src/agents/render/shell.ts'
import { liveProcessGroups } from '../../src/platform/process-table.ts'
import { STUCK_RUNS_MAX } from '../../src/platform/stuck-commands.ts'
import { eventually, NEVER_MS } from '../support/eventually.ts'
import { startRenderRig } from '../support/render-rig.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

const REFUSED = /was not started: 32 earlier runs .* process group \d+/
const never = new AbortController().signal
const check = (command, signal) => checkCommand(command, signal).then(({ reason, output }) => output || reason)
const runMany = (run) => Promise.all(Array.from({ length: STUCK_RUNS_MAX }, run))

/** A loop that ends when `hold` is removed. A SIGKILL for its group reaches the shell at most. */
async function unkillable({ shellDies }) {
  const hold = `${await scratchDir()}/hold`
  await writeFile(hold, '')
  const send = process.kill.bind(process)
  const kill = vi.spyOn(process, 'kill').mockImplementation((pid, signal) => {
    if (signal !== 'SIGKILL') return send(pid, signal)
    return shellDies ? send(Math.abs(pid), signal) : true
  })
  onTestFinished(() => kill.mockRestore())
  return { hold, loop: `while [ -e ${hold} ]; do sleep 0.5; done` }
}

test('a health check is not started while too many earlier runs are stuck, and resumes once they exit', async () => {
  const { hold, loop } = await unkillable({ shellDies: false })
  const command = loop
  for (const end of await runMany(() => check(command, AbortSignal.abort())))
    expect(end).toBe('timed out, and cannot be killed')
  expect(await check(command, AbortSignal.abort())).toMatch(REFUSED)
  expect(await check('echo other', never)).toBe('exit status 0')

  await rm(hold)
  await eventually('it runs again', async () => (await check(command, never)) === 'exit status 0')
})

test('a check_cmd is not started while too many orphaned children are stuck, even if its text varies', async () => {
  const rig = await startRenderRig()
  const { hold, loop } = await unkillable({ shellDies: true })
  const name = 'test -s {{.src}}'
  const over = new AbortController()
  const ends = runMany(() =>
    runCommand(`(echo >>${hold}; ${loop}) & wait`, NEVER_MS, AbortSignal.any([over.signal]), name),
  )
  await eventually('all children', async () => (await readFile(hold)).length === STUCK_RUNS_MAX)
  over.abort()
  await ends
  await eventually('the refusal', async () =>
    REFUSED.test((await runCommand(':', NEVER_MS, never, name)).exitDescription),
  )

  await rig.client.set('/s/a', '1')
  await rig.template('web', 'text', `keys = ["/s"]\ncheck_cmd = "${name}"`)
  rig.follow()
  await expect.poll(() => rig.agent.jobs[0]?.state.error?.message).toMatch(REFUSED)
  await rm(hold)
  await expect.poll(() => rig.read('web')).toBe('text')
})

test.runIf(process.platform === 'linux')(
  'a process group that contains only a zombie does not count as alive',
  async () => {
    const folder = await scratchDir()
    // `sleep` reaps nothing, like the first process of a container without an init.
    const script = `setsid sh -c 'echo $$; while [ -d ${folder} ]; do sleep 0.5; done' & exec sleep 600`
    const parent = startChild('sh', ['-c', script], { group: true })
    await parent.untilOutput(/\d+\n/)
    const group = Number(parent.stdout)
    expect(liveProcessGroups([group])).toEqual([group])
    await expect.poll(() => readFile(`/proc/${parent.pid}/comm`, 'utf8')).toBe('sleep\n')
    process.kill(-group, 'SIGKILL')
    await expect.poll(() => liveProcessGroups([group])).toEqual([])
    expect(process.kill(-group, 0), 'the group still exists').toBe(true)
  },
)
