/** Follows the README of the example go-grpc, and compares docs/programs.md with the example's sources. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../support/child.ts'
import { openExample } from '../support/example.ts'
import { withGoEnv } from '../support/go.ts'
import { isInstalled } from '../support/installed.ts'

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')

test.skipIf(!isInstalled('go'))(
  'go-grpc: both copies answer, and a new setting or NOT_SERVING fails no call',
  async () => {
    const { blocks, start, run, map } = await openExample('go-grpc')
    expect(blocks, 'run the new block here').toHaveLength(7)
    const [build, store, first, second, ambassador, caller, change] = blocks
    const muster = await map('muster --endpoints http://127.0.0.1:2379')
    const addresses = [await map('127.0.0.1:7001'), await map('127.0.0.1:7002')]
    await run(withGoEnv(build))
    await start(store).untilOutput(/^musterd is ready: /m)
    for (const [at, commands] of [first, second].entries()) {
      start(commands)
      await expect.poll(() => run(`${muster} discover billing`)).toMatch(new RegExp(`${addresses[at]} +passing`))
    }
    await start(ambassador).untilOutput(/listening/)
    const shop = start(caller)
    for (const address of addresses) await shop.untilOutput(new RegExp(`^${address} says: hello, shop$`, 'm'))

    await run(change)
    for (const address of addresses) await shop.untilOutput(new RegExp(`^${address} says: welcome, shop$`, 'm'))

    await run(`${muster} set /config/billing/greeting ''`)
    await expect
      .poll(() => run(`${muster} discover billing --all`), { timeout: 90_000 })
      .toMatch(/critical.*NOT_SERVING/)
    const before = shop.stdout.length
    await expect.poll(() => shop.stdout.slice(before).split('\n').length).toBeGreaterThan(4)
    expect(shop.stdout.split('\n').filter((line) => !/^$|says: (hello|welcome), shop$/.test(line))).toEqual([])
  },
)

test('the Go code and the commands for it in docs/programs.md are taken from the example', () => {
  const unindented = (text: string): string => text.replace(/^\t+/gm, '')
  const example = ['billing/main.go', 'shop/main.go', 'README.md'].map((file) => read(`examples/go-grpc/${file}`))
  const [part] = /^## Go$.*?^## /ms.exec(read('docs/programs.md'))
  const blocks = [...part.matchAll(/^```\w+\n(.*?)^```$/gms)].map(([, block]) => block)
  expect(blocks).toHaveLength(4)
  for (const block of blocks) expect(unindented(example.join('\n'))).toContain(unindented(block))
})

test('the example and the tests of Go clients use the same library versions, so that they share the build cache', () => {
  const requirementsOf = (module: string) => read(`${module}/go.mod`).match(/(?<=^\t)\S+ v\S+/gm)
  expect(requirementsOf('tests/clients/go')).toEqual(expect.arrayContaining(requirementsOf('examples/go-grpc')))
})
