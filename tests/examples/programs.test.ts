/** Runs the examples that need only Node.js or Python, following their READMEs. */
import { expect, test } from 'vitest'
import { MusterClient } from '../../src/entry/client.ts'
import { eventually } from '../support/eventually.ts'
import { openExample } from '../support/example.ts'

const READY = /^musterd is ready: /m

test('config-reload: the program picks up valid changes without restarting and never sees an invalid one', async () => {
  const { blocks, start, run } = await openExample('config-reload')
  expect(blocks, 'run the new block here').toHaveLength(5)
  const [store = '', program = '', change = '', spoil = '', mend = ''] = blocks
  await start(store).untilOutput(READY)
  const running = start(program)
  const [, pid] = await running.untilOutput(/^process (\d+) has greeting=hello limit=10$/m)
  await run(change)
  await running.untilOutput(new RegExp(`^process ${pid} has greeting=good evening limit=10$`, 'm'))
  await run(spoil)
  await running.untilOutput(/the last good file stays/)
  await run(mend)
  await running.untilOutput(new RegExp(`^process ${pid} has greeting=good evening limit=20$`, 'm'))
  expect(running.stdout).not.toContain('not a number')
})

test('node-service: the caller tracks instances as they start and stop, and survives a store outage', async () => {
  const { blocks, start, run } = await openExample('node-service')
  expect(blocks, 'run the new block here').toHaveLength(4)
  const [store = '', caller = '', greeter = '', discover = ''] = blocks
  const serving = start(store)
  await serving.untilOutput(READY)
  const calling = start(caller)
  await calling.untilOutput(/^0 greeters$/m)
  const one = start(greeter)
  const two = start(greeter)
  const [, first] = await one.untilOutput(/^process (\d+) is registered$/m)
  const [, second] = await two.untilOutput(/^process (\d+) is registered$/m)
  for (const pid of [first, second]) await calling.untilOutput(new RegExp(`^greetings from ${pid}$`, 'm'))
  expect((await run(discover)).trim().split('\n')).toHaveLength(3)

  one.kill('SIGTERM')
  expect((await one.exited).code).toBe(0)
  await eventually('the other alone', () => calling.stdout.split('2 greeters').at(-1)?.includes('1 greeters'))
  expect(calling.stdout).not.toContain('no answer')

  serving.kill('SIGTERM')
  await calling.untilOutput(/^1 greeters \(the store is unreachable\)$/m)
  const before = calling.stdout.length
  await eventually('more greetings', () => calling.stdout.slice(before).includes(`greetings from ${second}`))
  calling.kill('SIGTERM')
  expect((await calling.exited).code).toBe(0)
})

test('python-watch: the program registers, follows changes and re-reads the keys after etcd error 401', async () => {
  const { blocks, start, run, map } = await openExample('python-watch')
  expect(blocks, 'run the new block here').toHaveLength(3)
  const [store = '', program = '', add = ''] = blocks
  const [own, other] = [await map('10.0.0.7:9000'), await map('10.0.0.8:9000')]
  await start(store).untilOutput(READY)
  await using client = new MusterClient({ endpoints: [await map('http://127.0.0.1:2379')] })
  await run("sed -i 's|sleep(ttl / 3)|sleep(0.1)|' watch.py")
  const python = start(`no_proxy='*' exec ${program}`)
  const shows = (...addresses: readonly string[]) =>
    expect
      .poll(() => python.stdout.split('\n').at(-2) ?? python.stderr)
      .toBe(`['${addresses.toSorted().join("', '")}']`)
  await shows(own)
  const renewed = await eventually('a renewal', async () => {
    const { node } = await client.get('/services/api/a')
    return node.modifiedIndex !== node.createdIndex && node
  })
  expect(renewed.ttl).toBeGreaterThan(0)
  await run(add)
  await shows(own, other)
  await client.delete('/services/api/b')
  await shows(own)

  // A watch that waits gets the first of these. The second is gone from the history when the program asks again.
  python.kill('SIGSTOP')
  await client.set('/services/api/c', 'c')
  await client.set('/services/api/d', 'd')
  await client.advanceIndex(5000)
  python.kill('SIGCONT')
  await shows(own, 'c', 'd')

  await client.delete('/services', { recursive: true })
  await client.set('/services/api/e', 'e')
  await shows(own, 'e')
  expect(python.stdout + python.stderr).not.toMatch(/^[^[\n]/m)
})
