/** Checks that the launcher in /opt/muster, the code that undoes its work, and the manual agree. own-image.sh runs them in containers. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { inheritedEnv } from '../../src/platform/inherited-env.ts'
import { runShell } from '../../src/platform/shell-command.ts'
import { ROOT } from '../support/child.ts'

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const launcher = read('scripts/package/launcher.c')

test('a variable that the launcher has hidden reaches a shell command under its own name', async () => {
  const hiddenName = `${/#define PREFIX "(\w+)"/.exec(launcher)?.[1]}UV_EXAMPLE`
  vi.stubEnv(hiddenName, 'a=b c')
  onTestFinished(() => void vi.unstubAllEnvs())
  const options = { signal: new AbortController().signal, name: 'echo', outputCharsMax: 100, mayStartDaemons: false }
  expect((await runShell('echo "$UV_EXAMPLE"', options)).output).toBe('a=b c')
  expect(Object.keys(inheritedEnv())).not.toContain(hiddenName)
})

test('only code that restarts muster itself copies process.env, so every other program gets the hidden variables', () => {
  const copiesEnv = /(\.\.\.(\(.*&& )?|\?\? |\benv: )process\.env\b(?!\[)/
  const files = globSync('{src,bin}/**/*.ts', { cwd: ROOT }).filter((path) => copiesEnv.test(read(path)))
  expect(files.sort()).toEqual(['bin/musterd/heap-limit.ts', 'src/platform/supervisor/init-process.ts'])
})

test('the manual names every variable that the launcher hides', () => {
  const starts = /HIDDEN\[\] = \{(.*?)\}/s.exec(launcher)?.[1]?.match(/[A-Z][\w=]+/g) ?? []
  expect(starts).toContain('NODE_OPTIONS=')
  for (const start of starts)
    expect(read('docs/own-image.md')).toContain(`\`${start.endsWith('=') ? start.slice(0, -1) : `${start}*`}\``)
})
