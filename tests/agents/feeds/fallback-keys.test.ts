/**
 * Tests that a working file is not replaced after the store loses its data or a DNS lookup fails, and that a daemon outlives the command
 * that started it.
 */
import { existsSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { FallbackKeys } from '../../../src/agents/feeds/fallback-keys.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { parseConfdTemplate, renderText } from '../../../src/agents/render/render-text.ts'
import { runCommand } from '../../../src/agents/render/shell.ts'
import { eventually, NEVER_MS } from '../../support/eventually.ts'
import { scratchDir } from '../../support/scratch.ts'

const GOOD = { index: 50, missing: false, values: new Map([['/app/a', '1']]) }
const gone = (index, more) => ({ index, missing: true, values: new Map(), ...more })

test.each([
  ['were deleted', [gone(51)], false],
  ['are missing from a store with a lower index', [gone(3)], true],
  ['are still missing after the store has passed the last seen index', [gone(3), gone(99)], true],
  ['vanished without an event', [gone(99, { isReread: true })], true],
  ['were lost, but whose directory was recreated', [gone(3), gone(4, { missing: false })], false],
])('uses the last good keys only if data loss is suspected: keys that %s', (_, snapshots, areKept) => {
  const fallback = new FallbackKeys(SILENT_LOG)
  const used = [GOOD, ...snapshots].map((snapshot) => {
    const read = fallback.read('file', { snapshot: () => snapshot }, ['/app'])
    fallback.recordGood('file', ['/app'], read)
    return read[0]
  })
  expect([used.at(-1) === GOOD, fallback.isInUse]).toEqual([areKept, areKept])
})

test.each(['lookupIP "db"', 'lookupSRV "db" "tcp" "test"'])(
  '%s fails the render when the name server fails',
  async (call) => {
    const fail = () => Promise.reject(Object.assign(new Error('no answer'), { code: 'ESERVFAIL' }))
    const text = renderText(parseConfdTemplate('t', `{{${call}}}`), new Map(), {
      resolver: { addresses: fail, services: fail },
    })
    await expect(text).rejects.toMatchObject({ code: 'MUSTER_RENDER_LOOKUP' })
  },
)

test('a daemon can write more than a pipe buffer of output after the command that started it has exited', async () => {
  const folder = await scratchDir()
  const daemon = `while [ -d ${folder} ] && [ ! -e ${folder}/go ]; do sleep 0.02; done; head -c 999999 /dev/zero && echo log >&2 && touch ${folder}/alive`
  expect(await runCommand(`(${daemon}) &`, NEVER_MS)).toMatchObject({ ok: true })
  writeFileSync(`${folder}/go`, '')
  await eventually('the daemon', () => existsSync(`${folder}/alive`))
})
