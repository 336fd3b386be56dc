/**
 * Tests three `muster run` instances behind Traefik and nginx, with retries disabled. The cluster uses TLS and tokens, and its leader is
 * killed in every step.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { openExample } from '../../support/example.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster, stop } from '../../support/init-cluster.ts'
import { isInstalled } from '../../support/installed.ts'
import { SteadyLoad } from '../../support/steady-load.ts'

test.runIf(['traefik', 'nginx'].every(isInstalled))(
  'no request through Traefik or nginx fails during configuration changes, a deploy and scaling',
  { timeout: 480_000 },
  async () => {
    const cluster = await initCluster()
    const members = await cluster.startMembers()
    const example = await openExample('rollout')
    const apply = async (yaml, flags) => {
      writeFileSync(cluster.path('web.yaml'), yaml)
      return (await cluster.attempt(`muster apply web.yaml --prefix /config/web --yes ${flags}`)).text
    }
    const start = (line) => {
      const child = example.start(`exec ${line}`)
      onTestFailed(() => console.error(`--- ${line}\n${(child.stdout + child.stderr).slice(-3000)}`))
      return child
    }
    await cluster.healthy()
    await cluster.run('muster service add web --out web.json; muster service add edge --out edge.json')
    await apply(readFileSync(`${example.folder}/web.yaml`), '')

    const [catalog, site] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
    const edge = cluster.path('edge.json')
    await start(
      `musterd --proxy readonly --proxy-connection ${edge} --listen-client-urls http://${catalog}`,
    ).untilOutput(/is ready/)
    await example.run(
      'openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout default-key.pem -out default.pem',
    )
    start(`traefik --entryPoints.web.address=${site} --global.checkNewVersion=false --providers.file.filename=../traefik/certificate.yaml \
    --providers.consulCatalog.endpoint.address=${catalog} --providers.consulCatalog.watch --providers.consulCatalog.defaultRule='PathPrefix("/")'`)
    const nginx = start(
      `muster --connection ${edge} run edge --confdir confd --reload-signal HUP -- nginx -e stderr -p . -c nginx.conf -g 'daemon off;'`,
    )
    onTestFinished(() => stop(nginx))
    const urls = [`http://${site}/`, await example.map('http://127.0.0.1:8000/')]

    const startCopy = async (given) => {
      const port = given ?? (await freePort())
      const flags = `--host 127.0.0.1 --port ${port} --check /health --settle 1s --start-timeout 10s`
      return Object.assign(start(`muster --connection ${cluster.path('web.json')} run web ${flags} -- node app.mjs`), {
        port,
      })
    }
    const serves = async ({ port }, greeting = 'welcome') => {
      for (const url of urls)
        await eventually(
          `${port} at ${url}`,
          async () => (await (await fetch(url)).text()) === `${greeting} from ${port}\n`,
        )
    }
    const copies = await Promise.all([startCopy(), startCopy(), startCopy()])
    for (const copy of copies) await serves(copy, 'hello')
    const loads = urls.flatMap((url) => [new SteadyLoad(url, 1), new SteadyLoad(`${url}slow`, 6)])

    const admin = cluster.connect()
    const lines = () => copies.flatMap(({ stderr }) => stderr.match(/restarting the program/g) ?? []).length
    /** The leader dies just when a copy has to change its listing. */
    const step = async (name, act, isChange = false) => {
      const leader = await eventually('the leader', () => admin.members.leader())
      const at = cluster.seats.findIndex((seat) => seat.name === leader.name)
      const before = lines()
      const killLeader = async () => {
        if (isChange) await eventually('a restart', () => lines() > before)
        await members[at].end()
      }
      const [result] = await Promise.all([act(), killLeader()])
      ;[members[at]] = await cluster.startMembers([leader.name])
      await Promise.all([cluster.healthy(), ...loads.map((load) => load.next(6))])
      expect(
        loads.map(({ failures }) => failures),
        name,
      ).toEqual([[], [], [], []])
      return result
    }
    const change = async (yaml) => {
      const said = await step(yaml, () => apply(yaml, '--revert-on-failure'), true)
      await eventually('the end of the rollout', async () =>
        /done, .* 3 of 3/.test(await cluster.run('muster rollout status web')),
      )
      for (const copy of copies) await serves(copy)
      return said
    }

    expect(await change('greeting: welcome')).toContain('complete')
    expect(await change('pool: ten')).toContain('the program exited with status 1')
    expect(await change('database: db9')).toContain('the health check did not pass')
    expect(copies.flatMap(({ stdout }) => stdout.match(/ten|db9/g) ?? []).sort()).toEqual(['db9', 'ten'])
    await step('a deploy', async () => {
      for (const [at, copy] of copies.entries()) {
        await stop(copy)
        copies[at] = await startCopy(copy.port)
        await serves(copies[at])
      }
    })
    await step('scaling up', async () => serves(await startCopy()))
    await step('scaling down', () => Promise.all(copies.slice(1).map(stop)))
    console.log(`requests, quick and slow, through Traefik and nginx: ${loads.map(({ requests }) => requests)}`)
  },
)
