/** Runs `examples/spring` with Spring Boot 4 and Spring Cloud Consul 5, by its README and by the recipe in `docs/consul.md`. */
import { cp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { openExample } from '../../support/example.ts'
import { commandBlocks, fileBlocks } from '../../support/page-blocks.ts'
import { registerThroughRestarts } from './spring-registration.ts'
import {
  callThroughRestarts,
  hasMaven,
  jarOfFile,
  PATIENTLY,
  SETTINGS,
  startDuringOutages,
  variablesFor,
} from './spring-rig.ts'

test("docs/consul.md shows the example's settings and its `muster run`", async () => {
  const shown = fileBlocks('docs/consul.md').find(({ path }) => path === 'application.yaml')
  expect(shown.text).toBe((await readFile(SETTINGS, 'utf8')).replace(/^#.*\n/, ''))
  const optionsIn = (page) => {
    const { commands } = commandBlocks(page).find(({ commands }) => commands.includes('run shop'))
    return commands.slice(commands.indexOf('--port'))
  }
  expect(optionsIn('docs/consul.md')).toBe(optionsIn('examples/spring/README.md'))
})

describe.skipIf(!hasMaven)('Spring Boot 4 (skipped without Maven)', { timeout: 600_000 }, () => {
  const jar = jarOfFile()

  test('by the README, shop reads its setting, calls billing, and gets a change without a restart', async () => {
    const { blocks, folder, map, start, run } = await openExample('spring')
    expect(blocks, 'run the new block here or in spring.long.test.ts').toHaveLength(10)
    const [, store, proxy, billing, shop, ask, change] = blocks
    await cp(await jar(), join(folder, 'target/service.jar'))
    await start(store).untilOutput(/is ready/)
    await start(proxy).untilOutput(/is ready/)
    const variables = variablesFor(await map('127.0.0.1:8500'))
    start(`${variables} ${billing}`)
    const running = start(`${variables} ${shop}`)
    const { shown } = commandBlocks('examples/spring/README.md')[5]
    const expected = `${shown.replace('8081', /--port (\d+)/.exec(billing)[1])}\n`
    await expect.poll(() => run(ask), PATIENTLY).toBe(expected)
    await run(change)
    await expect.poll(() => run(ask), PATIENTLY).toBe(expected.replace('hello', 'welcome'))
    expect(running.stdout.match(/Started Application/g)).toHaveLength(1)
  })

  test('no call fails through a rollout, a deploy, a killed member and a restarted proxy', async () => {
    await callThroughRestarts(await jar())
  })

  test('a copy that starts without a leader or without any member gets its settings, and later changes', async () => {
    await startDuringOutages(await jar())
  })

  test('programs that register themselves find each other, get through restarts and crashes, and leave', async () => {
    // The long test waits for Spring's own heartbeats, which come every 20 s and last 30 s.
    await registerThroughRestarts(await jar(), { heartbeat: { ttl: '10s', 'interval-ratio': 0.2 } })
  })
})
