/** Tests that instance records are watched, so a change is picked up without a DNS query and without an address change. */
import { expect, onTestFinished, test } from 'vitest'
import { FollowedServices } from '../../../src/agents/dns/followed-services.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { MusterClient } from '../../../src/entry/client.ts'
import { instanceKeys } from '../../support/consul-rig.ts'
import { startHttp } from '../../support/http-member.ts'
import { command } from '../../support/store-rig.ts'

test.each([
  { streams: true, count: 70, watches: 3 },
  { streams: false, count: 3, watches: 4 },
  { streams: false, count: 260, watches: 257 },
])(
  'following $count services uses $watches watches and picks up changes (streams: $streams)',
  async ({ streams, count, watches }) => {
    const { member, server, port, close } = await startHttp()
    const client = new MusterClient({ endpoints: [`http://127.0.0.1:${port}`], streams })
    const write = (keys) => keys.map(({ path, value }) => member.apply(command.set(path, value)))
    for (let at = 0; at < count; at += 1) write(instanceKeys(`s${at}`, 'a', { tags: ['old'] }))
    const over = new AbortController()
    const services = new FollowedServices('/services', { client, log: SILENT_LOG, signal: over.signal }, () => {})
    onTestFinished(async () => {
      over.abort()
      await services.done
      await client.close()
      await close()
    })
    const tagsOf = async (name) => (await services.instances(name))[0]?.tags.join()
    await expect.poll(() => server.watchers).toBe(watches)
    expect([await tagsOf('s0'), await tagsOf(`s${count - 1}`)]).toEqual(['old', 'old'])
    write(instanceKeys('s0', 'a', { tags: ['new'] }).slice(0, 1))
    await expect.poll(() => tagsOf('s0')).toBe('new')

    write(instanceKeys('late', 'a', { tags: ['first'] }))
    await expect.poll(() => [...services.names()], { interval: 1 }).toContain('late')
    expect(await tagsOf('late')).toBe('first')
    await client.request('DELETE', '/v2/keys/services?recursive=true')
    await expect.poll(() => server.watchers).toBe(1)
  },
)
