/**
 * Checks that the server reads every setting. A text search cannot show this, because other objects also have a `name` or a
 * `maxConnections`. The test therefore renames the fields in a copy of the sources, and the compiler errors show where each is used.
 */

import { cp, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { buildConfig } from '../../src/server/config/build.ts'
import { OPTIONS } from '../../src/server/config/options.ts'
import { scratchDir, startChild } from '../support/scratch.ts'
import { ROOT } from './sources.ts'

/** These make and check the settings, but do not act on them. */
const LOADERS = /^src\/(server\/config\/(?!bootstrap)|entry\/server-settings)/

test('every setting is read outside the code that loads it', async () => {
  const copy = await scratchDir()
  for (const name of ['src', 'bin', 'package.json', 'tsconfig.json']) {
    await cp(join(ROOT, name), join(copy, name), { recursive: true })
  }
  await symlink(join(ROOT, 'node_modules'), join(copy, 'node_modules'))
  const file = join(copy, 'src/server/config/config.ts')
  const rename = (fields: string) => fields.replace(/^ {2}readonly /gm, '$&renamed_')
  const renamed = (await readFile(file, 'utf8'))
    .replace(/interface TlsConfig \{.*?^\}/ms, rename)
    .replace(
      /type Config = (.*)/,
      (_, type) => `type Config = { [Key in keyof (${type}) as \`renamed_\${Key}\`]: (${type})[Key] }`,
    )
  await writeFile(file, renamed)
  const compiler = startChild(join(ROOT, 'node_modules/.bin/tsc'), ['-p', '.', '--pretty', 'false'], { cwd: copy })
  await compiler.exited

  const errors = compiler.stdout.split('\n').filter((line) => !LOADERS.test(line))
  const unread = (type: string, settings: object) =>
    Object.keys(settings).filter(
      (name) => !errors.some((line) => line.includes(`'${name}' does not exist on type '${type}'`)),
    )
  const config = buildConfig(new Map())
  const outsideTls = Object.entries(config).filter(([key]) => !OPTIONS[key]?.group.endsWith('TLS'))
  expect(
    [...unread('Config', Object.fromEntries(outsideTls)), ...unread('TlsConfig', config.peerTls)],
    'use it, or remove it',
  ).toEqual([])
})
