/** Tests that, with authentication enabled, DNS answers reveal only the keys that the DNS server's user may read. */

import { expect, onTestFinished, test } from 'vitest'
import { createFollowedStore } from '../../../src/agents/dns/followed-store.ts'
import { DnsServer } from '../../../src/agents/dns/server.ts'
import { resolveDnsSettings } from '../../../src/agents/dns/settings.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import type { MusterClient } from '../../../src/client/client.ts'
import { MusterClient as AnyClient } from '../../../src/entry/client.ts'
import { resolverAt } from '../../support/dns-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { startWithUsersOn } from '../../support/users-on.ts'

test('resolves only names that its user may read; without a login it resolves none and logs why', async () => {
  const { url, as } = await startWithUsersOn(['/services*'])
  await as('root:r').set('/services/web/a', '10.0.0.5:80')
  await as('root:r').set('/skydns/muster/secret', '{"host":"10.0.0.6"}')
  const nobody = new AnyClient({ endpoints: [url] })
  onTestFinished(() => nobody.close())
  const warnings: string[] = []
  const log = {
    debug: () => {},
    info: () => {},
    warn: (fields: object, message: string) => warnings.push(`${JSON.stringify(fields)} ${message}`),
  }
  const found = async (client: MusterClient, name: string): Promise<string> => {
    const server = await DnsServer.open(
      resolveDnsSettings({ listen: '127.0.0.1:0' }),
      createFollowedStore(client, '/services', log),
      log,
    )
    onTestFinished(() => server.close())
    const resolver = resolverAt(server.addresses[0]?.port ?? 0)
    return eventually('an answer', () =>
      resolver.resolve4(name).then(String, ({ code }: NodeJS.ErrnoException) => code !== 'ESERVFAIL' && String(code)),
    )
  }
  expect(await found(as('al:a'), 'web.service.muster')).toBe('10.0.0.5')
  expect(await found(as('al:a'), 'secret.muster')).toBe('ENOTFOUND')
  expect(await found(nobody, 'web.service.muster')).toBe('ENOTFOUND')
  expect(warnings.join('\n')).toMatch(/"directory":"\/services".*log in as a user who may read it/)
})

test('stops resolving a service once its user loses read permission', async () => {
  const { as } = await startWithUsersOn(['/services*'])
  const root = as('root:r')
  await root.set('/services/web/a', '10.0.0.5:80')
  const server = await DnsServer.open(
    resolveDnsSettings({ listen: '127.0.0.1:0' }),
    createFollowedStore(as('al:a'), '/services', SILENT_LOG),
    SILENT_LOG,
  )
  onTestFinished(() => server.close())
  const resolver = resolverAt(server.addresses[0]?.port ?? 0)
  const answer = () => resolver.resolve4('web.service.muster').then(String, ({ code }: NodeJS.ErrnoException) => code)
  await expect.poll(answer).toBe('10.0.0.5')
  await root.request('DELETE', '/v2/auth/roles/part')
  // An event ends the stream at once; without one its next heartbeat would.
  await root.set('/services/web/b', '10.0.0.6:80')
  await expect.poll(answer).toBe('ENOTFOUND')
})
