/** Verifies docs/users.md: its commands run in order and have the documented effects. */
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { initCluster, stop } from '../../support/init-cluster.ts'
import { startMachines } from '../../support/muster-machines.ts'
import { commandBlocks, fileBlocks } from '../../support/page-blocks.ts'

test("the commands in users.md enable auth, grant and revoke access, purge a secret, and reset root's password", async () => {
  const blocks = commandBlocks('docs/users.md').map(({ commands }) => commands)
  expect(blocks, 'run the new block here').toHaveLength(8)
  const [on, tokens, role, change, leave, apply, purge, lost] = blocks
  const [machine] = await startMachines(['a'])
  const { run, url } = machine
  const status = async (method, key, login = undefined) => {
    const headers = login === undefined ? {} : { authorization: `Basic ${btoa(login)}` }
    return (await fetch(`${url}/v2/keys${key}`, { method, headers })).status
  }
  const asRoot = (commands) => run(`export MUSTER_USERNAME=root:ROOT-PASSWORD\n${commands}`)

  await run(`muster set /services/web/1 10.0.0.7:80\n${on}`)
  expect([await status('GET', '/services'), await status('PUT', '/k?value=1')]).toEqual([401, 401])
  for (const open of ['/health', '/metrics', '/version', '/v2/stats/self', '/v2/members'])
    expect([open, (await fetch(url + open)).status]).toEqual([open, 200])

  expect(await asRoot(tokens)).toMatch(/"key":"\/services\/web".*\nID +USER.*\n.* shop .* never\n.* shop .*UTC\n$/)
  expect(await status('GET', '/services', `shop:${(await run('cat shop.token')).trim()}`)).toBe(200)

  await asRoot(role)
  const ann = 'ann:ANN-PASSWORD'
  const covered = async (login) => [
    await status('GET', '/config/shop?recursive=true', login),
    await status('GET', '/config/shop/colour', login),
    await status('GET', '/config/shop-admin', login),
  ]
  expect(await status('PUT', '/config/shop/colour?value=blue', ann)).toBe(201)
  expect(await covered(`ann:${(await asRoot('muster token add ann')).trim()}`)).toEqual([200, 200, 401])
  expect([await covered(ann), await status('GET', '/config/shop/?recursive=true', ann)]).toEqual([[401, 200, 401], 200])
  const asAnn = `export MUSTER_USERNAME=${ann}\nmuster ls -r /config/shop; muster env --onetime /config/shop -- printenv COLOUR`
  expect(await run(asAnn)).toBe('/config/shop/colour\nblue\n')
  for (const [path, expected] of [
    ['/config/shop', [401, 401, 401]],
    ['/config/shop/*', [401, 200, 401]],
    ['/config/shop*', [200, 200, 404]],
  ]) {
    await asRoot(
      `muster role add r; muster role grant r --path '${path}' --read; muster user add u:p; muster user grant u --roles r`,
    )
    expect([path, await covered('u:p')]).toEqual([path, expected])
    await asRoot('muster user remove u; muster role remove r')
  }

  expect(await asRoot(change)).toMatch(/User: ann\nRoles: +deployer\n[\s\S]*Role deployer removed/)
  expect(await status('GET', '/config/shop/colour', ann)).toBe(401)

  const [{ path, text }] = fileBlocks('docs/users.md')
  expect(await asRoot(`cat > ${path} <<'END'\n${text}END\n${apply}`)).toContain('+ user billing')
  expect(await status('PUT', '/config/other?value=1', ann)).toBe(201)

  const logins = [ann, `ann:${(await asRoot('muster token add ann')).trim()}`]
  const reads = () => Promise.all(logins.map((login) => status('GET', '/config/other', login)))
  const watch = (login) =>
    fetch(`${url}/v2/keys/config/other?wait=true`, { headers: { authorization: `Basic ${btoa(login)}` } })
  expect(await reads()).toEqual([200, 200])
  const watches = await Promise.all(logins.map(watch))
  await asRoot(`${leave}\nmuster set /config/other later`)
  expect(await reads()).toEqual([401, 401])
  for (const open of watches) expect(await open.text().catch(() => '')).toBe('')

  await asRoot('muster auth disable')
  expect(await status('GET', '/services')).toBe(200)
  await run('muster auth enable')
  expect(await status('GET', '/services')).toBe(401)

  expect(await asRoot(`${purge}\nmuster history /config`)).toMatch(/Purged the history(?![\s\S]*by-mistake)[\s\S]*blue/)
  await eventually('the rewrite', async () =>
    (await machine.log()).includes('the data were rewritten without the purged values'),
  )

  expect(await run(lost)).toContain('Password updated')
  await eventually('root to be in', async () => (await status('GET', '/services', 'root:NEW-PASSWORD')) === 200)
  expect(await status('GET', '/services', 'root:ROOT-PASSWORD')).toBe(401)
  expect(await machine.log()).toContain('root has a new password')
})

test('the documented CA and token rotation invalidates the credentials in an old copy of the cluster folders', async () => {
  const { run, attempt, startMembers, seats } = await initCluster(['a'])
  const [member] = await startMembers()
  await run('cp -r muster-cluster old')
  const opens = async (folder) => {
    const asRoot = `muster --connection ${folder}/admin/connection.json --cacert muster-cluster/admin/ca.pem user list`
    const asMember = `curl -fk --cert ${folder}/a/peer.pem https://127.0.0.1:${seats[0].peerPort}/members`
    return [(await attempt(asRoot)).code === 0, (await attempt(asMember)).code === 0]
  }
  // The member runs from the folder that the tool writes, so there is nothing to copy.
  const follow = async (word) => {
    const blocks = commandBlocks('docs/init.md').filter(({ commands }) => commands.includes(word))
    for (const { commands } of blocks) await run(`copy_folders() { :; }\n${commands}`)
  }
  expect(await opens('old')).toEqual([true, true])

  await follow('--replace-ca')
  await stop(member)
  await startMembers()
  await follow('token add root')
  expect(await opens('old')).toEqual([false, false])
  expect(await opens('muster-cluster')).toEqual([true, true])
})
