/** Checks that recipes stop at their first failed line. They are pasted into a shell, so only `&&` can do that: `set -e` and `exit` would close it. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from './sources.ts'

/** Each page, with the beginnings of the blocks in which no line does harm after another has failed. */
const PAGES: Readonly<Record<string, readonly string[]>> = {
  'docs/backup.md': [],
  'docs/containers.md': ['docker build', 'docker compose up', 'docker compose run --rm backup'],
  'docs/init.md': ['MEMBERS='],
  'docs/members.md': ['muster member list', 'TOKEN='],
  'docs/production.md': [],
  'docs/tls.md': ['key=', 'curl --cacert'],
  'docs/upgrade.md': [],
  'docs/users.md': ['export MUSTER_CONNECTION', 'muster user list'],
  'examples/compose-secure/README.md': [],
  'examples/kubernetes/README.md': [],
}

/** The lines of a block that neither continue nor end it. Defining a function cannot fail. */
function unchainedLines(block: string): readonly string[] {
  const lines = block.replaceAll(/^\w+\(\) \{\n[\s\S]*?^\}\n/gm, '').split('\n')
  return lines.slice(0, -1).filter((line) => !/ (&&|\||\\)$/.test(line))
}

test.for(Object.entries(PAGES))('each recipe in %s stops at its first failed line', ([page, harmless]) => {
  const fenced = [...readFileSync(join(ROOT, page), 'utf8').matchAll(/^```(.*)\n([\s\S]*?)\n```$/gm)]
  const blocks = fenced.filter(([, kind]) => kind === 'sh' || kind === 'text').map(([, , body = '']) => body)
  const recipes = blocks.filter((block) => !harmless.some((start) => block.startsWith(start)))
  expect(recipes.flatMap(unchainedLines), 'end these lines with &&').toEqual([])
  expect(
    recipes.filter((block) => /;\s|\|\|/.test(block.replaceAll(/'[^']*'/g, ''))),
    'these hide a failure',
  ).toEqual([])
  expect(
    blocks.filter((block) => /\bset -\w*e|\bexit\b/.test(block)),
    'these close the shell',
  ).toEqual([])
  expect(
    harmless.filter((start) => !blocks.some((block) => block.startsWith(start))),
    'these are gone',
  ).toEqual([])
})
