/** docs/users.md is true: its commands run, in order and in one shell, and what it says of their effect holds. */
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { startMachines } from '../../support/muster-machines.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

test('users are turned on, an application has a role, guests have less, and root gets back in', async () => {
  const blocks = commandBlocks('docs/users.md').map(({ commands }) => commands)
  expect(blocks, 'run the new block here').toHaveLength(6)
  const [on = '', role = '', use = '', guests = '', look = '', lost = ''] = blocks
  const [machine] = await startMachines(['a'])
  if (machine === undefined) throw new Error('one machine was planned')
  const { run, url } = machine
  const status = async (method: string, key: string, login?: string): Promise<number> => {
    const headers = login === undefined ? {} : { authorization: `Basic ${Buffer.from(login).toString('base64')}` }
    return (await fetch(`${url}/v2/keys${key}`, { method, headers })).status
  }
  const asRoot = 'export MUSTER_USERNAME=root:ROOT-PASSWORD\n'

  await run(on)
  expect(await status('PUT', '/before?value=1')).toBe(201)
  expect((await fetch(`${url}/v2/auth/users`)).status).toBe(401)

  await run(role)
  expect(await run(use)).toContain('/config/shop/colour\n')
  const shop = 'shop:SHOP-PASSWORD'
  expect(await status('GET', '/config/shopping', shop)).toBe(404)
  expect(await status('PUT', '/config/other?value=1', shop)).toBe(401)
  expect(await status('GET', '/services', shop)).toBe(404)
  expect(await status('PUT', '/services/x?value=1', shop)).toBe(401)
  for (const [path, below, all] of [
    ['/config/shop/*', 200, 401],
    ['/config/shop', 401, 401],
  ] as const) {
    await run(
      `${asRoot}muster role add r; muster role grant r --path '${path}' --read; muster user add u:p; muster user grant u --roles r`,
    )
    expect([path, await status('GET', '/config/shop/colour', 'u:p')]).toEqual([path, below])
    expect([path, await status('GET', '/config/shop?recursive=true', 'u:p')]).toEqual([path, all])
    expect([path, await status('GET', '/config/shop', 'u:p')]).toEqual([path, path.endsWith('*') ? 401 : 200])
    await run(`${asRoot}muster user remove u; muster role remove r`)
  }

  await run(asRoot + guests)
  expect(await status('GET', '/before')).toBe(401)
  expect(await status('GET', '/services')).toBe(404)
  expect(await status('PUT', '/services/x?value=1')).toBe(401)
  expect(await status('GET', '/services', 'shop:wrong')).toBe(401)
  for (const open of ['/health', '/metrics', '/version', '/v2/stats/self', '/v2/members']) {
    expect([open, (await fetch(url + open)).status]).toEqual([open, 200])
  }

  expect(await run(asRoot + look)).toMatch(/^User: shop\nRoles:\s+shop\n/)
  expect(await status('GET', '/config/shop', shop)).toBe(401)

  expect(await run(lost)).toContain('Password updated')
  await eventually('root to be in', async () => (await status('GET', '/before', 'root:NEW-PASSWORD')) === 200)
  expect(await status('GET', '/before', 'root:ROOT-PASSWORD')).toBe(401)
  expect(await machine.log()).toContain('root has a new password')
})
