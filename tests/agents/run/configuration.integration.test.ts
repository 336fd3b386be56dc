/** Tests whether a change of keys reloads or restarts a program that has both files and variables. */

import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

import { RenderAgent } from '../../../src/agents/render/agent.ts'
import { ProgramConfiguration } from '../../../src/agents/run/configuration.ts'
import { readTemplates } from '../../../src/agents/run/templates.ts'
import { confd } from '../../support/confdir.ts'
import { startRenderRig } from '../../support/render-rig.ts'

const log = { debug() {}, info() {}, warn() {}, error() {} }
const FIRST = { '/app/level': 'info', '/app/db/host': 'a', '/base/port': '1' }
const LEVEL = '{{getv "/level"}}'

/** Runs templates and variables as under a group, which alone decides what the keys are. */
async function start(folder: string) {
  const { client: source } = await startRenderRig()
  const shutdown = new AbortController()
  const actions: string[] = []
  let keys: Record<string, string | undefined> = FIRST
  const snapshot = (path: string) => ({
    ...{ index: 1, missing: false },
    values: new Map(Object.entries(keys).filter(([key, value]) => key.startsWith(path) && value !== undefined)),
  })
  const supervisor = {
    isRunning: false,
    shutdownSignal: shutdown.signal,
    start: async () => void actions.push('restart'),
    reload: async () => actions.push('reload') > 0,
  }
  const prefixes = ['/base', '/app']
  const configuration = new ProgramConfiguration({
    ...{ supervisor, log, fileSignal: 'SIGHUP', restartsOnlyInRollouts: true, environmentOf: (variables) => variables },
    group: { attach: () => ({ prepare: async () => {}, snapshot }) },
    variables: { prefixes, optionalPrefixes: [], upcase: true, wait: { minMs: 0, maxMs: 0 }, splayMs: 0 },
  })
  const files = new RenderAgent({
    ...{ source, log, rolloutGate: configuration, extraPaths: prefixes, load: () => readTemplates(folder, [], true) },
    settings: {
      log,
      host: { env: {}, nowMs: () => 0 },
      reloadPorts: { notifyChild: (signal) => configuration.fileChanged(signal), env: {} },
    },
  })
  configuration.useFiles(files, undefined)
  const following = files.follow(shutdown.signal)
  onTestFinished(() => {
    shutdown.abort()
    return following
  })
  await files.ready
  await configuration.start()
  await expect.poll(() => actions).toEqual(['restart'])
  supervisor.isRunning = true
  /** @returns what the change and its rollback have done to the program. */
  return async (change): Promise<string[]> => {
    for (keys of [{ ...FIRST, ...change }, FIRST]) await configuration.refresh()
    return actions.slice(1)
  }
}

test.each([
  [{ '/app/db/host': 'b' }, LEVEL, 'restart'],
  [{ '/app/db/host': undefined }, LEVEL, 'restart'],
  [{ '/app/new': 'x' }, LEVEL, 'restart'],
  [{ '/app/db/host': 'b' }, `${LEVEL}{{ls "/db"}}`, 'restart'],
  [{ '/base/level': 'overridden' }, LEVEL, 'reload'],
  [{ '/app/db/host': 'b' }, `${LEVEL}{{getvs "/db/*"}}`, 'reload'],
  [{ '/app/db/host': 'b' }, `${LEVEL}{{toJSON (tree "/db")}}`, 'reload'],
  [{ '/app/db/host': 'b' }, `${LEVEL}{{toJSON (document "/")}}`, 'reload'],
  [{ '/app/db/host': undefined }, `${LEVEL}{{getv "/db/host" ""}}`, 'reload'],
  [{ '/app/new': 'x' }, `${LEVEL}{{exists "/new"}}`, 'reload'],
  [{ '/app/port': '2' }, `${LEVEL}{{getv "/port" ""}}`, 'restart'],
])(
  'with a file change and %o, the template %s causes one %s, and so does the rollback',
  async (change, text, action) => {
    const apply = await start(await confd('/app', text))
    expect(await apply({ '/app/level': 'debug', ...change })).toEqual([action, action])
  },
)

test("a key in another program's file does not spare this program its restart", async () => {
  const folder = await confd('/app', LEVEL)
  const other = await confd('/app', '{{getv "/db/host"}}', 'reload_cmd = "true"')
  const resource = await readFile(join(other, 'conf.d/a.toml'), 'utf8')
  await writeFile(join(folder, 'conf.d/b.toml'), resource.replace('a.tmpl', 'b.tmpl'))
  await cp(join(other, 'templates/a.tmpl'), join(folder, 'templates/b.tmpl'))
  const apply = await start(folder)
  expect(await apply({ '/app/level': 'debug', '/app/db/host': 'b' })).toEqual(['restart', 'restart'])
})
