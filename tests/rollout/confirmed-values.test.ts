/** Tests lists and hidden keys across releases that follow different paths. The simulation covers only plain values. */
import { expect, test } from 'vitest'
import { DocumentSource } from '../../src/agents/feeds/document-source.ts'
import { readSnapshot } from '../../src/agents/feeds/feed.ts'
import { SILENT_LOG } from '../../src/agents/log.ts'
import { lastGoodSettings, refusalsOf } from '../../src/rollout/confirmed-values.ts'
import { loadSettings, settingsOf, settingsToWrites } from '../../src/rollout/settings.ts'
import { startChanges } from '../support/changes-rig.ts'
import { put } from '../support/documents.ts'

const scopeOf = (path) => ({ directory: `lane of ${path}`, paths: [path], live: [] })

test.for([
  ['/app/db', '/app'],
  ['/app', '/app/db'],
])(
  'values confirmed for %s become the last good version for %s, including their document shape',
  async ([theirs, ours], { signal }) => {
    const { client } = await startChanges()
    const read = async (path) =>
      settingsOf(
        new Map([[path, [...(await readSnapshot(new DocumentSource(client, SILENT_LOG), path, signal)).values]]]),
      )
    await put(client, 'db: {hosts: [a, b], port: 1}\nlog: info')
    const [good, expected] = [await read(theirs), await read(ours)]
    await put(client, 'db: {hosts: [c], port: "1", _new: x}')
    expect(lastGoodSettings(await read(ours), scopeOf(ours), [{ ...scopeOf(theirs), good, index: 1 }]).text).toBe(
      expected.text,
    )
  },
)

test('a key that a refused version has removed is part of the refused change', () => {
  const version = (values) => settingsOf(new Map([['/app', Object.entries(values)]]))
  const scope = scopeOf('/app')
  const refusal = { copy: 'web-1', reason: 'the program exited', version: { id: 'refused', index: 2 } }
  const good = version({ '/app/pool': '5', '/app/title': 'old' })
  const group = [{ ...scope, good, index: 1, refused: { refusal, settings: version({ '/app/title': 'new' }) } }]
  expect(refusalsOf(version({ '/app/log': 'debug', '/app/title': 'new' }), scope, group)).toEqual([refusal])
  expect(refusalsOf(version({ '/app/pool': '8', '/app/title': 'new' }), scope, group)).toEqual([])
})

test('a stored version is split at character boundaries, and is readable despite parts of an earlier split', () => {
  const settings = settingsOf(new Map([['/app', [['/app/text', '😀é\n'.repeat(50)]]]]))
  const stored = new Map()
  for (const count of [64, 16, 4, 1]) {
    for (const { key, value } of settingsToWrites('/_rollouts/web/1', settings, count))
      stored.set(key, value.toWellFormed())
    expect(loadSettings(stored, '/_rollouts/web/1', settings.id)?.text).toBe(settings.text)
  }
})
