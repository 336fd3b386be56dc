/** Follows the recipes of CONTRIBUTING.md in a copy of the sources. */
import { cp, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE, ROOT } from '../../support/child.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

async function copySources() {
  const folder = await scratchDir()
  for (const name of ['src', 'bin', 'package.json', 'tsconfig.json']) {
    await cp(join(ROOT, name), join(folder, name), { recursive: true })
  }
  await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
  return {
    folder,
    async insertBefore(path: string, anchor: string, text: string) {
      const source = await readFile(join(folder, path), 'utf8')
      expect(source.split(anchor), `${anchor} in ${path}`).toHaveLength(2)
      await writeFile(join(folder, path), source.replace(anchor, `${text}\n${anchor}`))
    },
    async filesWithErrors() {
      const tsc = startChild(join(ROOT, 'node_modules/.bin/tsc'), ['-p', '.', '--pretty', 'false'], { cwd: folder })
      await tsc.exited
      return [...new Set(tsc.stdout.match(/^[\w/.-]+(?=\(\d+,\d+\): error)/gm))].sort()
    },
  }
}

test('a new command with a new feature level compiles, and a cluster of three applies it', async () => {
  const { folder, insertBefore, filesWithErrors } = await copySources()
  const levels = 'src/store/commands/feature-level.ts'
  const table = 'src/store/commands/command-table.ts'
  const machine = 'src/store/state-machine.ts'
  await insertBefore(levels, '} as const', 'touching: 99,')
  await insertBefore('src/store/commands/command.ts', '  | RaiseLevelCommand', "| { readonly kind: 'touch' }")
  expect(await filesWithErrors()).toEqual([table, levels, machine])

  await insertBefore(levels, '  [FeatureLevel.first]:', "[FeatureLevel.touching]: '9.9.0',")
  const row =
    "touch: { code: 99, level: FeatureLevel.touching, encoding: msgpackEncoding('touch'), growth: NO_GROWTH },"
  await insertBefore(table, '  renew: {', row)
  await insertBefore(machine, "      case 'raiseLevel':", "case 'touch': return this.#eventlessSuccess()")
  expect(await filesWithErrors()).toEqual([])

  // No route proposes the command yet, so the script needs the replicas themselves.
  await insertBefore('src/server/member.ts', '  handshakes.start(', 'globalThis.replicas.push(replica)')
  const peerUrl = async () => `http://127.0.0.1:${await freePort()}`
  const initialCluster = { a: await peerUrl(), b: await peerUrl(), c: await peerUrl() }
  const script = `
    import { startServer } from './src/entry/server.ts'
    globalThis.replicas = []
    const initialCluster = ${JSON.stringify(initialCluster)}
    await Promise.all(Object.keys(initialCluster).map((name) => startServer({ name, initialCluster })))
    for (const replica of replicas) {
      while (replica.store.level < 99) await new Promise((done) => replica.quorumRead(done))
      console.log((await new Promise((done) => replica.write({ kind: 'touch' }, done))).ok)
    }
    process.exit()`
  const child = startChild(NODE, ['--input-type=module', '-e', script], { cwd: folder, env: { TMPDIR: folder } })
  await child.exited
  expect(child.stdout, child.stderr).toBe('true\ntrue\ntrue\n')
})

test('the compiler points to every place that a new kind of health check needs', async () => {
  const { insertBefore, filesWithErrors } = await copySources()
  const kinds = 'src/agents/register/checks/kinds.ts'
  await insertBefore(kinds, '  readonly cmd?: string', 'readonly redis?: string')
  await insertBefore(kinds, '  readonly http: HttpTarget', "readonly redis: { readonly kind: 'redis' }")
  expect(await filesWithErrors()).toEqual([
    kinds,
    'src/agents/register/services-file.ts',
    'src/agents/registrator/check-labels.ts',
  ])
})
