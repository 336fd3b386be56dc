/** Tests that an agent's child command counts as exited only once it has really exited. */
import { afterEach, expect, test, vi } from 'vitest'
import { forwardSignal, Program } from '../../../src/agents/supervisor/program.ts'

afterEach(() => {
  vi.restoreAllMocks()
})

function refused(): Error {
  return Object.assign(new Error('kill EPERM'), { code: 'EPERM' })
}

// As of sudo, which is root's as soon as it runs. A lock that went back then would be another's while the command goes on.
test.each([false, true])(
  'a command that cannot be signalled (EPERM) does not count as exited (own process group: %j)',
  async (isGroup) => {
    const said = vi.spyOn(process.stderr, 'write').mockImplementation(() => true)
    const beside = new Program({ argv: ['sleep', '20'], hasOwnGroup: isGroup }, process.env)
    let status: number | undefined
    void beside.exited.then((exited) => {
      status = exited
    })
    const refusing = vi.spyOn(process, 'kill').mockImplementation(() => {
      throw refused()
    })
    forwardSignal(beside.tree, 'SIGTERM')
    forwardSignal(beside.tree, 'SIGKILL')
    await new Promise(setImmediate)
    expect(status).toBeUndefined()
    expect(said.mock.calls.map(([text]) => text)).toEqual([
      ...Array(2).fill('muster: the command cannot be signalled, and runs on: kill EPERM\n'),
    ])
    refusing.mockRestore()
    forwardSignal(beside.tree, 'SIGKILL')
    expect(await beside.exited).toBe(128 + 9)
  },
)
