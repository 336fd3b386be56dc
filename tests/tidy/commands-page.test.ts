/** Checks that the CLI reference is current and complete. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { renderCommandsPage } from '../../scripts/commands-markdown.ts'
import { listFiles, ROOT } from './sources.ts'

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const PAGE = read('docs/commands.md')

test('docs/commands.md matches the command definitions', async () => {
  expect(PAGE === (await renderCommandsPage()), 'run `npm run fix`').toBe(true)
})

test('docs/commands.md lists every environment variable that the commands read', () => {
  const source = [...listFiles('bin/muster'), ...listFiles('src/agents')].map(read).join('\n')
  const found = (pattern: RegExp) => [...source.matchAll(pattern)].map(([, name]) => name)
  const names = [
    ...found(/musterEnv\('(\w+)'/g).map((name) => `MUSTER_${name}`),
    ...found(/(?:\bfirstEnv\(|\benv\[)'(\w+)'/g),
    ...found(/'((?:ETCD|ETCDCTL|CONFD)_\w+)'/g),
  ]
  expect(names).toContain('MUSTER_ENDPOINTS')
  const missing = names.filter((name) => !PAGE.includes(`\`${name}\``))
  expect(missing, 'add them to scripts/command-variables.ts').toEqual([])
})
