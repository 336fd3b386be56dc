import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { initCluster, stop } from '../../support/init-cluster.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

test('each built-in or documented role allows exactly the requests that it needs', async () => {
  const { run, startMembers, connect } = await initCluster(['a'])
  await startMembers()
  const patroni = commandBlocks('docs/patroni.md')[0]
    .commands.match(/^muster role .*/gm)
    .join('\n')
  await run(`${patroni}; muster set /config/shop/k v; muster service add shop --out shop.json; muster token add patroni --role patroni --out patroni.json
    for role in backup monitor discovery; do muster token add $role --role muster:$role --out $role.json; done`)
  const allowed = {
    'GET /v2/keys/services?recursive=true': 'shop monitor discovery',
    'GET /v2/keys/skydns?recursive=true': 'discovery',
    'GET /v2/keys/config/shop/k': 'shop',
    'GET /v2/keys/config/shop-admin': '',
    'PUT /v2/keys/config/shop/k': '',
    'PUT /v2/keys/services/shop/1?value=a:1': 'shop',
    'PUT /v2/keys/services/shop-admin/1': '',
    'PUT /v2/keys/service/db/leader': 'patroni',
    'DELETE /v2/keys/services?recursive=true': '',
    'GET /muster/v1/export': 'backup',
    'GET /muster/v1/snapshot': 'backup',
    'GET /muster/v1/clients': 'monitor',
    'GET /muster/v1/tokens': '',
    'DELETE /v2/members/1': '',
  }
  for (const user of ['shop', 'patroni', 'backup', 'monitor', 'discovery']) {
    const client = connect(`${user}.json`)
    for (const [request, users] of Object.entries(allowed)) {
      const { status } = await client.request(...request.split(' '))
      expect(status !== 401, `${user}: ${request}`).toBe(users.includes(user))
    }
  }
  for (const [user, words, output] of [
    ['backup', 'export', '/config/shop/k'],
    ['backup', 'export --prefix /config', '/config/shop/k'],
    ['monitor', 'status --clients', ', healthy'],
    ['discovery', 'discover shop', 'a:1'],
  ])
    expect(await run(`muster --connection ${user}.json ${words}`)).toContain(output)
})

test('a service with a nested name gets the reason for each access denial, and loses its token when removed', async () => {
  const { run, refusal, startMembers } = await initCluster(['a'])
  await startMembers()
  await run(
    'muster service add production/api --ttl 1s --out old.json; muster service add production/api --ttl 30d --out api.json',
  )
  const api = 'muster --connection api.json'
  await run(`${api} register production/api --host 127.0.0.1 --port 80 --once --ttl 1d`)
  expect(await run(`${api} whoami`)).toMatch(
    /^user +production.api\ntoken .* UTC\n.*\nwrite .*\/services\/production\/api\/\*/s,
  )
  expect(await refusal(`${api} set '/größe/100%' 1`)).toContain('production.api needs write permission on /größe/100%')
  expect(await refusal(`${api} snapshot save x.snap`)).toContain('needs the role muster:backup')
  expect(await refusal(`${api} token list`)).toContain('needs the role root')
  expect(await refusal('muster -u root:wrong get /k')).toContain('the user or the password is wrong')
  expect(await eventually('the expiry', () => refusal('muster --connection old.json discover'))).toContain(
    'has expired',
  )
  expect(await refusal('muster service add production.api')).toContain('exists without')
  expect(await run('muster service list')).toMatch(/^production\/api +production.api +2$/m)
  await run('muster service remove production/api')
  expect(await refusal(`${api} whoami`)).toContain('is unknown')
  expect(await run('muster service list --json; muster ls /services/production')).toBe('/services/production/api\n')
})

test('status warns about a token that expires soon, but still reports the cluster as healthy', async () => {
  const { run, start, startMembers } = await initCluster(['a'])
  const [member] = await startMembers()
  await run('muster service add shop --ttl 30d; muster service add other --ttl 90d --out other.json')
  expect(await run('muster status')).not.toContain('warning')
  await stop(member)
  const later = `NODE_OPTIONS="$NODE_OPTIONS --import=data:text/javascript,Date.now=(now=>()=>now()+25*864e5)(Date.now)" exec`
  await start(`${later} musterd --config-file muster-cluster/a`).untilOutput(/is ready/)
  expect(await run(`${later} muster status`)).toMatch(/warning: Token \w+ of shop expires in 5 days/)
  expect(await run('muster --connection other.json status')).toContain('warning: tokens that expire soon: 1.')
  expect(await run(`${later} muster token list 2>&1 >/dev/null`)).toMatch(
    /^muster: the token \w+ of shop expires soon.*\n$/,
  )
})
