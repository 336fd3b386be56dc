/** Tests POST requests on kept connections through `muster ambassador --http`, to one copy on Node.js and one on gunicorn. */
import { writeFileSync } from 'node:fs'
import { Agent } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { quoted } from '../../support/commands.ts'
import { freePort } from '../../support/free-port.ts'
import { isInstalled } from '../../support/installed.ts'
import { SteadyLoad } from '../../support/steady-load.ts'
import { openSite } from './site.ts'

/** Programs that find the ambassador by `http_proxy`. */
const CLIENTS = [
  'curl -fsS http://billing/',
  `python3 -c 'from urllib.request import urlopen; print(urlopen("http://billing/").read().decode())'`,
  `node -e 'fetch("http://billing/").then((response) => response.text()).then(console.log)'`,
]

test.runIf(isInstalled('gunicorn'))(
  'no request fails through any restart, and the canary gets enough of them to stop a bad change',
  async () => {
    const site = await openSite()
    const programs = [
      () => `node ${quoted(join(import.meta.dirname, 'billing.cjs'))}`,
      (port) => `gunicorn --threads 8 --bind 127.0.0.1:${port} --pythonpath ${quoted(import.meta.dirname)} billing:app`,
    ]
    await site.startCopies(
      (port) =>
        `env PYTHONDONTWRITEBYTECODE=1 muster --connection billing.json run billing --host 127.0.0.1 --port ${port} --settle 3s -- ${programs.shift()(port)}`,
    )
    const address = `127.0.0.1:${await freePort()}`
    await site.start(`muster --connection shop.json ambassador --http --listen ${address}`).untilOutput(/listening/)
    const agent = new Agent({ keepAlive: true })
    onTestFinished(() => agent.destroy())
    const load = new SteadyLoad(`http://${address}/`, 4, {
      method: 'POST',
      agent,
      headers: { host: 'billing.localhost' },
    })

    const children = site.copies.map(({ child }) => child)
    await site.playRestarts([load])
    for (const { stderr } of children) expect(stderr).not.toContain('killing the program')
    console.log(`requests through the ambassador: ${load.requests}`)

    for (const client of CLIENTS)
      expect(await site.cluster.run(`http_proxy=http://${address} NODE_USE_ENV_PROXY=1 ${client}`)).toMatch(/^\d+\s*$/)

    writeFileSync(site.cluster.path('bad.yaml'), 'greeting: fatal')
    const refusal = await site.cluster.refusal('muster apply bad.yaml --prefix /config/billing --yes --wait')
    expect(refusal).toContain('the program exited')
  },
)
