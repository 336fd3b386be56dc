/**
 * Tests a config directory like those of confd's users. `confd-files.json` holds resource files and templates modelled on public ones, and
 * their output from Go's templates with confd's functions. The output was recorded once, so Go is not needed here.
 */
import { readFileSync } from 'node:fs'
import { mkdir, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startRenderRig } from '../../support/render-rig.ts'

interface Recorded {
  readonly name: string
  /** SRC stands for the template, OUT for a folder. */
  readonly toml: string
  readonly template: string
  /** What confd 0.16 makes of it; missing: it refuses. */
  readonly output?: string
  /** What we make of it, where that differs on purpose, and why. */
  readonly ours?: { readonly output: string; readonly why: string }
  /** Octal. */
  readonly mode?: string
}

const { keys, cases } = JSON.parse(readFileSync(join(import.meta.dirname, 'confd-files.json'), 'utf8')) as {
  readonly keys: Readonly<Record<string, string>>
  readonly cases: readonly Recorded[]
}

/** confd writes a wrong file from these, or passes over a field. We refuse them, with this message. */
const REFUSED: Readonly<Record<string, string>> = {
  'conditions with a function in between': 'parentheses take no arguments',
  'a user that no version knew': 'unknown field user',
  'fields of the first versions': 'the value is missing',
}

/** All at once, as they would stand in one directory: none keeps another from being made. */
test('renders a directory of typical public confd resources as confd 0.16 does', async () => {
  const env = { APP: 'shop', NODE: 'node1' }
  const resolver = { addresses: async () => [], services: async () => [] }
  const rig = await startRenderRig({ settings: { host: { env, nowMs: Date.now, resolver, utc: true } } })
  for (const [path, value] of Object.entries(keys)) {
    rig.http.member.apply({ kind: 'set', path, value, dir: false, ttl: undefined, refresh: false })
  }
  for (const [at, { toml, template }] of cases.entries()) {
    await mkdir(rig.path(`out${at}`))
    await writeFile(rig.path(`templates/${at}.tmpl`), template)
    const text = toml.replaceAll('SRC', `${at}.tmpl`).replaceAll('OUT', rig.path(`out${at}`))
    await writeFile(rig.path(`conf.d/${at}.toml`), text)
  }
  expect(await rig.agent.renderOnce(rig.over.signal)).toBe(false)
  const { jobs, broken } = rig.agent
  const problems = new Map([
    ...broken.map(({ name, error }) => [name, error.message] as const),
    ...jobs.map(({ resource, state }) => [resource.name, state.error?.message] as const),
  ])
  for (const [at, { name, output, ours, mode }] of cases.entries()) {
    const made = await rig.read(`out${at}/file`)
    if (name in REFUSED) {
      expect.soft([made, problems.get(`${at}.toml`)], name).toEqual([undefined, expect.stringContaining(REFUSED[name])])
      continue
    }
    expect.soft(made, `${name}: ${problems.get(`${at}.toml`)}`).toBe(ours?.output ?? output)
    expect
      .soft(problems.get(`${at}.toml`) === undefined, `${name}: ${problems.get(`${at}.toml`)}`)
      .toBe(made !== undefined)
    if (mode !== undefined) expect.soft(((await stat(rig.path(`out${at}/file`))).mode & 0o777).toString(8)).toBe(mode)
  }
})
