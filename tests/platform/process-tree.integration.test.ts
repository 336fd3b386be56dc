/** Tests when signalling a command and its descendants fails with a permission error. */
import process from 'node:process'
import { expect, test, vi } from 'vitest'
import { ProcessTree } from '../../src/platform/process-tree.ts'
import { startChild } from '../support/scratch.ts'

test.runIf(process.platform === 'linux').for([
  ['EPERM', 'EPERM', true],
  ['EPERM', 'ESRCH', true],
  ['ESRCH', 'EPERM', true],
  ['EPERM', 'sent', false],
  ['ESRCH', 'ESRCH', false],
])('kill() gives %s for a script and %s for its child; a kill throws: %s', async ([ofScript, ofChild, isRefused]) => {
  const script = startChild('sh', ['-c', 'sleep 600 & echo runs; wait'], { group: true })
  await script.untilOutput(/runs/)
  using _kill = vi.spyOn(process, 'kill').mockImplementation((pid) => {
    const code = pid === script.pid ? ofScript : ofChild
    if (code === 'sent') return true
    throw Object.assign(new Error(code), { code })
  })
  const end = () => new ProcessTree(script.pid, false).terminate('SIGKILL', 0)
  if (isRefused) expect(end).toThrow(/cannot signal/)
  else expect(end).not.toThrow()
})
