/** Tests that an agent's child command counts as exited only once it has really exited. */
import { expect, test, vi } from 'vitest'
import { Program } from '../../../src/agents/supervisor/program.ts'

// A command under sudo belongs to root. If its lock were released, the next holder would run beside it.
test('a command that cannot be signalled (EPERM) does not count as exited', async () => {
  const program = new Program({ argv: ['sleep', '20'] }, process.env, { stopSignal: 'SIGTERM', killTimeoutMs: 60_000 })
  {
    using _refusing = vi.spyOn(process, 'kill').mockImplementation(() => {
      throw Object.assign(new Error('kill EPERM'), { code: 'EPERM' })
    })
    for (const signal of ['SIGTERM', 'SIGKILL'])
      expect(() => program.terminate(signal)).toThrow(/cannot signal process/)
    await new Promise(setImmediate)
    expect(program.isRunning).toBe(true)
  }
  program.terminate('SIGKILL')
  expect(await program.exited).toBe(128 + 9)
})
