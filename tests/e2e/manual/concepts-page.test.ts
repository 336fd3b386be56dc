/** Verifies docs/concepts.md: both ways of separating staging from production give the isolation that the page describes. */
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster, seatOf } from '../../support/init-cluster.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

test("both setups in concepts.md isolate staging from production's settings and traffic", async () => {
  const blocks = commandBlocks('docs/concepts.md').map(({ commands }) => commands)
  expect(blocks, 'run the new block here').toHaveLength(3)
  const [init, set, shared] = blocks
  const { run, start, refusal } = await initCluster([])
  const seats = [await seatOf('a'), await seatOf('a')]
  for (const [at, line] of init.split('\n').entries())
    await run(`unset MUSTER_CONNECTION; ${line.replace(/a=.*/, seats[at].word)}`)
  for (const name of ['production', 'staging'])
    await start(`musterd --config-file ${name}/a`).untilOutput(/^musterd is ready/m)
  const asRoot = 'export MUSTER_CONNECTION=production/admin/connection.json\n'

  // Two clusters.
  await run(set)
  expect(await refusal(`${asRoot}muster get /config/shop/greeting`)).toContain('Key not found')
  expect(await refusal(`${set} --endpoints ${seats[0].url} --ca-file production/admin/ca.pem`)).toContain(
    'is for another cluster',
  )

  // One cluster.
  await run(`${asRoot}for name in staging production; do muster set /config/$name/shop/greeting $name; done`)
  await run(`${asRoot}muster set /services/production/shop/one 127.0.0.1:1`)
  const shop = `sh -c 'echo $GREETING; exec python3 -m http.server --bind 127.0.0.1 $MUSTER_SERVICE_PORT'`
  const local = shared.replace('10.0.0.7 --port 8080', `127.0.0.1 --port ${await freePort()}`).replace('./shop', shop)
  await start(asRoot + local).untilOutput(/^staging$/m)
  const staging = 'muster --connection staging-shop.json'
  await eventually('the instance', () => run(`${staging} discover staging/shop`))
  expect(await refusal(`${staging} get /config/production/shop/greeting`)).toContain('needs read permission')
  expect(await refusal(`${staging} set /services/production/shop/two 127.0.0.1:2`)).toContain('needs write permission')
  expect(await run(`${staging} discover production/shop`)).toMatch(/TAGS\none +127\.0\.0\.1:1 +passing\n$/)
})
