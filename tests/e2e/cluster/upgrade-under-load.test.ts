/** Upgrades a complete 1.3.0 deployment one process at a time, while it serves requests, accepts writes and rolls out changes. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { expect, onTestFinished, test } from 'vitest'
import { NODE, ROOT } from '../../support/child.ts'
import { quoted } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { stop } from '../../support/init-cluster.ts'
import { isInstalled } from '../../support/installed.ts'
import { keepWriting } from '../../support/keep-writing.ts'
import { NEW, startReleasedCluster } from '../../support/released-cluster.ts'
import { SteadyLoad } from '../../support/steady-load.ts'

const APP = quoted(NODE, join(ROOT, 'examples/rollout/app.mjs'))
const NGINX = 'env PATH="$PATH:/usr/sbin" nginx -e stderr -p . -c nginx.conf'
const RESOURCE = `[template]
src = "nginx.tmpl"
dest = "nginx.conf"
keys = ["/services/web"]
error_on_missing_key = false
reload_cmd = "test ! -e nginx.pid || kill -HUP $(cat nginx.pid)"
`
const templateFor = (address) => `daemon off; pid nginx.pid; events {}
http {
  access_log off;
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path temp;`).join(' ')}
  upstream web { server 127.0.0.1:9 down; {{range getvs "/services/web/*"}} server {{.}} max_fails=0; {{end}} }
  server {
    listen ${address};
    location /retried { proxy_pass http://web; }
    location /once { proxy_pass http://web; proxy_next_upstream off; }
  }
}`

/** nginx, whose list of servers `muster render` keeps. */
async function startEdge({ old, run, path, read, start }) {
  const address = `127.0.0.1:${await freePort()}`
  await run(`${old.muster} service add edge --out edge.json; mkdir -p confd/conf.d confd/templates`)
  writeFileSync(path('confd/conf.d/nginx.toml'), RESOURCE)
  writeFileSync(path('confd/templates/nginx.tmpl'), templateFor(address))
  const render = ({ muster }) => start(`${muster} --connection edge.json render --confdir confd`)
  const first = render(old)
  await eventually('the file', () => read('nginx.conf'))
  const nginx = start(NGINX)
  onTestFinished(() => stop(nginx))
  await eventually('nginx', () => read('nginx.pid'))
  const upgrade = async () => {
    await stop(first)
    await run('rm nginx.conf')
    render(NEW)
    await eventually('the file', () => read('nginx.conf'))
  }
  return { url: `http://${address}`, upgrade }
}

function copyLine({ muster }, name, port) {
  const listing = `web --host 127.0.0.1 --port ${port} --check /health --check-interval 1s --linger 3s`
  return `${muster} --connection web.json run ${listing} --name ${name} --settle 1s -- ${APP}`
}

test.runIf(isInstalled('nginx'))(
  'no request fails and no write is lost during an upgrade from 1.3.0 or a downgrade back to it',
  { timeout: 480_000 },
  async () => {
    const site = await startReleasedCluster()
    const { old, admin, run, start, restart } = site
    const apply = ({ muster }, yaml, flags = '--revert-on-failure') =>
      site.attempt(`echo '${yaml}' | ${muster} apply - --format yaml --prefix /config/web --yes ${flags}`)
    await site.healthy()
    await run(`${old.muster} service add web --out web.json`)
    await apply(old, '{greeting: hello, pool: 10, database: db1}', '')
    const edge = await startEdge(site)

    const copies = new Map()
    const serves = async (port) => {
      const answer = `${(await admin.get('/config/web/greeting', { quorum: true })).node.value} from ${port}\n`
      await eventually(answer, async () => (await (await fetch(`${edge.url}/once`)).text()) === answer)
    }
    const deploy = async (name, release) => {
      const { child, port = await freePort() } = copies.get(name) ?? {}
      // Only the agent, so that it deregisters before its program stops.
      if (child !== undefined) process.kill(child.pid, 'SIGTERM')
      await child?.exited
      copies.set(name, { port, child: start(copyLine(release, name, port)) })
      await serves(port)
    }
    const settled = async () => {
      await eventually('the rollout', async () => /done, .* 3 of 3/.test(await run('muster rollout status web')))
      for (const { port } of copies.values()) await serves(port)
    }
    const goodChange = async (release, greeting) => {
      expect(await apply(release, `greeting: ${greeting}`)).toMatchObject({ code: 0 })
      await settled()
    }
    const badChange = async (release, pool) => {
      await settled()
      expect(await apply(release, `pool: ${pool}`)).toEqual({ code: 5, text: expect.stringContaining('Took back') })
      await settled()
      expect([...copies.keys()].filter((name) => copies.get(name).child.stdout.includes(pool))).toEqual(['x'])
    }
    await Promise.all(['x', 'y', 'z'].map((name) => deploy(name, old)))

    const { index } = await admin.get('/', { quorum: true })
    const watcher = start(`${old.muster} watch /writes --recursive --forever --after-index ${index}`)
    const endWrites = keepWriting(site.connect(), '/writes')
    const [once, retried] = ['once', 'retried'].map((path) => new SteadyLoad(`${edge.url}/${path}`, 1))

    const [first, second, leader] = await site.leaderLast()
    await restart(first, { musterd: `${NEW.musterd} --allow-downgrade` })
    await deploy('z', NEW)
    await badChange(NEW, 'eleven')
    await restart(second, NEW)
    await deploy('x', NEW)
    await badChange(old, 'twelve')
    await goodChange(NEW, 'welcome')
    await restart(leader, NEW)
    await edge.upgrade()
    await deploy('y', NEW)
    await run('muster init')
    await site.healthy()

    // On the data and the folders that this release has written.
    for (const name of await site.leaderLast()) await restart(name, old)
    await goodChange(old, 'again')

    await endWrites(6)
    expect([once.failures, retried.failures]).toEqual([[], []])
    const written = (await admin.get('/writes', { quorum: true })).node.nodes.length
    await expect.poll(() => new Set(watcher.stdout.match(/\/writes\/\d+/g)).size).toBe(written)
    console.log(`${once.requests + retried.requests} requests and ${written} writes`)
  },
)
