/** Tests POST requests on kept connections through `muster ambassador --http`, to one copy on Node.js and one on gunicorn. */
import { Agent } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { quoted } from '../../support/commands.ts'
import { freePort } from '../../support/free-port.ts'
import { isInstalled } from '../../support/installed.ts'
import { SteadyLoad } from '../../support/steady-load.ts'
import { openSite } from './site.ts'

test.runIf(isInstalled('gunicorn'))(
  'no request fails through any restart, and no program has to be killed',
  async () => {
    const site = await openSite()
    const programs = [
      () => `node ${quoted(join(import.meta.dirname, 'billing.cjs'))}`,
      (port) => `gunicorn --threads 8 --bind 127.0.0.1:${port} --pythonpath ${quoted(import.meta.dirname)} billing:app`,
    ]
    await site.startCopies(
      (port) =>
        `env PYTHONDONTWRITEBYTECODE=1 muster --connection billing.json run billing --host 127.0.0.1 --port ${port} --settle 1s -- ${programs.shift()(port)}`,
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
  },
)
