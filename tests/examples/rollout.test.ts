/** Runs the example with ten instances behind nginx, following its README, under steady load and while leaders are killed. */
import { expect, onTestFinished, test } from 'vitest'
import { planThree } from '../support/comebacks.ts'
import { eventually, NEVER_MS } from '../support/eventually.ts'
import { openExample } from '../support/example.ts'
import { isInstalled } from '../support/installed.ts'

test.skipIf(!isInstalled('nginx'))(
  'a good change reaches all instances, a bad one only the canary, and no request fails (requires nginx)',
  async () => {
    const { cluster, start: startMembers } = await planThree()
    await startMembers()
    const { blocks, start, run } = await openExample('rollout')
    expect(blocks, 'run the new block here').toHaveLength(7)
    const [first, all, ask, good, fatal, unhealthy, back] = blocks.map(
      (block) => `export MUSTER_ENDPOINTS=${cluster.urls.join()}\n${block}`,
    )
    await run(first)
    const copies = start(all)
    const isDone = () =>
      eventually('all copies', async () => /done, version \w+ runs on 10 of 10/.test(await run(ask)), 90_000)
    await isDone()

    const url = /curl .* (http:\S+)/.exec(ask)[1]
    const answers = new Set()
    let isOver = false
    // A reload of nginx closes its idle connections, which races with the next request on one.
    const request = async () => {
      answers.add(
        await fetch(url, { headers: { connection: 'close' } }).then(
          async (response) => `${response.status} ${await response.text()}`,
          String,
        ),
      )
      return isOver
    }
    const requests = Promise.all([1, 2, 3, 4].map(() => eventually('the end of the test', request, NEVER_MS)))
    onTestFinished(() => {
      isOver = true
      return requests
    })
    const answering = (greeting) =>
      eventually(
        `ten copies to say ${greeting}`,
        () => [...answers].filter((one) => one.includes(greeting)).length === 10,
      )
    await answering('hello')

    /** The leader dies while the first copy tries the change. */
    const change = async (block, word) => {
      const leader = await cluster.leader()
      const applying = start(block)
      await copies.untilOutput(new RegExp(`starts with.* ${word}`))
      await leader.kill()
      const { code } = await applying.exited
      await leader.start()
      return `${applying.stdout}${applying.stderr}exit ${code}`
    }
    expect(await change(good, 'welcome')).toMatch(/on 1 of 10.*on 10 of 10.*complete.*exit 0$/s)
    await answering('welcome')
    expect(await run(ask)).toMatch(/127\.0\.0\.1 {2}"a warmer greeting"/)
    expect(await change(fatal, 'ten')).toMatch(/Took back.*the program exited with status 1.*exit 5$/s)
    await isDone()
    expect(await change(unhealthy, 'db9')).toMatch(/the health check did not pass.*503.*exit 5$/s)
    await run(back)
    await isDone()

    expect([...answers].filter((one) => !one.startsWith('200 '))).toEqual([])
    answers.clear()
    await answering('welcome')
    const starts = Object.groupBy(copies.stdout.match(/(?<=starts with ).*/g), String)
    expect(Object.entries(starts).map(([settings, { length }]) => `${length} x ${settings}`)).toEqual([
      '10 x hello 10 db1',
      '12 x welcome 10 db1',
      '1 x welcome ten db1',
      '1 x welcome 10 db9',
    ])
  },
)
