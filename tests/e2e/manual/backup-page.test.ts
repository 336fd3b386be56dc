/** Verifies docs/backup.md: its commands run in order, and both recovery scenarios succeed. */

import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Child } from '../../support/child.ts'
import { startCluster } from '../../support/cluster.ts'
import { installCommands } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { commandBlocks, Places } from '../../support/page-blocks.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

test('the commands in backup.md save snapshots and recover a deleted directory and a lost cluster', async () => {
  const blocks = commandBlocks('docs/backup.md')
  // tests/containers/story.sh runs the restore with folders.
  const [save, hourly = '', piped = '', deleted = '', , restore = '', prove = '', ...more] = blocks.map(
    ({ commands }) => commands,
  )
  expect(more, 'run the new block here').toEqual([])
  const folder = await scratchDir()
  await installCommands(join(folder, 'bin'))
  let endpoints = ''
  const start = (commands: string): Child => {
    const env = { PATH: `${join(folder, 'bin')}:${process.env['PATH']}`, MUSTER_ENDPOINTS: endpoints }
    const inFolder = commands.replaceAll('/backups', join(folder, 'backups'))
    return startChild('bash', ['-e', '-o', 'pipefail', '-c', inFolder], { cwd: folder, env, group: true })
  }
  const run = async (commands = ''): Promise<string> => {
    const child = start(commands)
    const { code } = await child.exited
    expect({ commands, code, stderr: code === 0 ? '' : child.stderr }).toEqual({ commands, code: 0, stderr: '' })
    return child.stdout
  }

  const cluster = await startCluster()
  const { client, urls } = cluster
  endpoints = urls.join()
  const url = urls[0] ?? ''
  for (const key of ['/services/web/1', '/services/web/2', '/services/_hidden/3', '/config/colour']) {
    await client.put(url, key, { value: key })
  }
  await client.put(url, '/services/db/1', { value: 'db', ttl: 600 })

  // What the page shows has the lines that there are.
  const said = await run(save)
  const names = (text = ''): readonly string[] => text.split('\n').map((line) => line.split(/\s/, 1)[0] ?? '')
  expect(names(said.trim()).slice(1)).toEqual(names(blocks[0]?.shown))

  const saving = start(hourly)
  await saving.untilOutput(/5 keys at index/)
  await eventually('the members to know of it', async () => {
    const texts = await Promise.all(urls.map(async (member) => (await fetch(`${member}/metrics`)).text()))
    return texts.every((text) => /^muster_last_snapshot_timestamp_seconds 1\d{9}/m.test(text))
  })
  saving.kill('SIGTERM')
  expect((await saving.exited).code).toBe(0)
  expect(await readdir(join(folder, 'backups'))).toEqual([expect.stringMatching(/^muster-.*Z\.snap$/)])

  expect(await run(piped)).toMatch(/^keys +5;/m)

  await client.delete(url, '/services', { recursive: true })
  await client.put(url, '/config/colour', { value: 'newer' })
  expect(await run(deleted)).toMatch(/^\/services\/web\/$[\s\S]*^equal$/m)
  for (const key of ['/services/web/2', '/services/_hidden/3', '/services/db/1']) {
    expect((await client.get(url, key)).status, key).toBe(200)
  }
  expect((await client.get(url, '/config/colour')).body?.node?.value).toBe('newer')

  await cluster.end()
  const places = new Places()
  const members: Child[] = []
  const own = (at: number): string =>
    restore
      .replaceAll('--name m1', `--name m${at}`)
      .replaceAll(/(?<=-urls http:\/\/)10\.0\.0\.1/g, `10.0.0.${at}`)
      .replaceAll('/var/lib/musterd', join(folder, `data${at}`))
  for (const at of [1, 2, 3]) members.push(start(await places.map(own(at))))
  for (const member of members) await member.untilOutput(/^musterd is ready: /m)
  endpoints = await places.map('http://10.0.0.3:2379')
  const digests = (await run(prove)).match(/^digest .*$/gm) ?? []
  expect(digests).toHaveLength(2)
  expect(digests[0]).toBe(digests[1])
  expect(await (await fetch(`${endpoints}/v2/keys/config/colour`)).text()).toContain('"value":"/config/colour"')
})
