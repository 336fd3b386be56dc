/** Tests when the previous files are restored after the supervised program fails. */
import { expect, test } from 'vitest'
import { GoodFiles } from '../../../src/agents/render/good-files.ts'

test.each([
  [false, true],
  [true, false],
])(
  'rolls back only to files that have not failed themselves (old files failed: %s, restored: %s)',
  async (haveFailed, arePutBack) => {
    const supervisor = { async start() {} }
    const files = new GoodFiles(supervisor, 60_000, async () => {})
    const place = (text) => files.trackPlacement(new Map([['/app.conf', text]]), async () => {})
    await place('old')
    await files.start()
    if (haveFailed) expect(supervisor.tryRecoverFromCrash(1)).toBe(false)
    await place('new')
    await files.restart()
    expect(supervisor.tryRecoverFromCrash(1)).toBe(arePutBack)
  },
)
