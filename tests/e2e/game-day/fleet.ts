/**
 * The applications in a game day: three service instances with sidecars, `render`, two DNS agents and Traefik, under a steady request load.
 */
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { NODE } from '../../support/child.ts'
import { MUSTER, MUSTERD } from '../../support/commands.ts'
import { confd } from '../../support/confdir.ts'
import { freePort } from '../../support/free-port.ts'
import { until } from './site.ts'

export const TTL_S = 9
const HOSTS = ['127.0.1.1', '127.0.1.2']
const REQUEST_EVERY_MS = 100
const TEMPLATE = '{{len (getvs "/services/web/*")}} servers, version {{getv "/config/version"}}'

export class Fleet {
  failures = []
  requests = 0
  /** The agents have an old password, so no change can reach them. */
  isLockedOut = false
  #agents = new Map()
  #version = 0

  constructor(site) {
    this.site = site
  }

  async open() {
    this.port = await freePort()
    for (const host of HOSTS) {
      const server = createServer((_, response) => response.end(host)).listen(this.port, host)
      onTestFinished(() => server.close().closeAllConnections())
      await once(server, 'listening')
    }
    this.dnsPorts = [await freePort(), await freePort()]
    this.confdir = await confd('/', TEMPLATE)
    await Promise.all([this.restartSidecars(), this.#startTraefik(), this.#write()])
    await this.renewing()
    await this.restartReaders()
    await this.changeArrives()
    this.#beginRequests()
  }

  async restartSidecars() {
    const flags = ['--port', `${this.port}`, '--ttl', `${TTL_S}`, '--check', '/', '--tags', routeTags('web').join()]
    const restart = (host) =>
      this.#restart(
        host,
        ['register', 'web', '--id', host, '--host', host, ...flags],
        /registering|announcing/,
        'relayed',
      )
    await Promise.all(HOSTS.map(restart))
  }

  /** `render` starts its program once its file is good. One DNS agent serves while the other restarts. */
  async restartReaders() {
    const cache = ['--cache-dir', this.site.path('cache')]
    const program = ['sh', '-c', 'trap : HUP; echo program runs; while kill -0 $PPID; do sleep 0.2; done']
    const render = this.#restart(
      'render',
      ['render', '--confdir', this.confdir, ...cache, '--', ...program],
      /program runs/,
    )
    for (const port of this.dnsPorts) {
      await this.#restart(`dns ${port}`, ['dns', '--listen', `127.0.0.1:${port}`, ...cache], /answering/)
      await until('DNS', () => resolve(port, 'web'))
    }
    return render
  }

  /** Every instance is renewed by its agent, and none is listed only because it is held. */
  async renewing() {
    const { root } = this.site
    const { index } = await until('a quorum read', () => root.get('/', { quorum: true }))
    await until('renewals', async () => {
      const { nodes } = (await root.get('/services/web')).node
      return nodes.filter(({ modifiedIndex, ttl }) => modifiedIndex > index && ttl <= TTL_S).length === HOSTS.length
    })
  }

  /** A new setting reaches the file, and a new service reaches DNS and Traefik. */
  async changeArrives() {
    const name = await this.#write()
    await until(`${name} in Traefik`, () => this.#request(name))
    if (this.isLockedOut) return
    await until(`${name} in the file`, () => this.#file().endsWith(`version ${name}`))
    for (const port of this.dnsPorts) await until(`${name} in DNS`, () => resolve(port, name))
  }

  async #write() {
    const name = `v${++this.#version}`
    const record = JSON.stringify({ host: HOSTS[0], port: this.port, tags: routeTags(name) })
    const set = (key, value) => until(`a write to ${key}`, () => this.site.root.set(key, value))
    await Promise.all([set('/config/version', name), set(`/services/${name}/only`, record)])
    return name
  }

  async #restart(name, words, ready, way = 'direct') {
    const { site } = this
    await this.#agents.get(name)?.end()
    const login = site.agentFlags({ register: 'web', render: 'reader', dns: 'dns' }[words[0]])
    const child = site.start(name, [NODE, MUSTER, ...login, ...words], { way })
    this.#agents.set(name, child)
    await child.untilOutput(ready)
    return child
  }

  /** Traefik takes one address, so it gets a proxy. */
  async #startTraefik() {
    const { site } = this
    const proxy = `127.0.0.1:${await freePort()}`
    const flags = [
      '--proxy',
      'on',
      '--proxy-refresh-interval',
      '1000',
      '--data-dir',
      site.path('proxy'),
      '--listen-client-urls',
      `http://${proxy}`,
    ]
    await site.start('proxy', [NODE, MUSTERD, ...flags, ...site.proxyFlags]).untilOutput(/is ready/)
    this.traefik = `127.0.0.1:${await freePort()}`
    const catalog = [`endpoint.address=${proxy}`, ...site.traefikLogin, 'refreshInterval=1s', 'exposedByDefault=false']
    site.start('traefik', [
      ...['traefik', `--entryPoints.web.address=${this.traefik}`, '--global.checkNewVersion=false'],
      ...['--providers.providersThrottleDuration=100ms', ...catalog.map((flag) => `--providers.consulCatalog.${flag}`)],
    ])
  }

  #beginRequests() {
    const looks = {
      Traefik: () => this.#request('web'),
      DNS: async () =>
        expect((await Promise.any(this.dnsPorts.map((port) => resolve(port, 'web')))).sort()).toEqual(HOSTS),
      file: async () => expect(this.#file()).toMatch(/^2 servers/),
    }
    const timer = setInterval(() => {
      this.requests += 1
      for (const [what, look] of Object.entries(looks))
        look().catch((error) => this.failures.push(`${new Date().toISOString()} ${what}: ${error.message}`))
    }, REQUEST_EVERY_MS)
    this.endRequests = () => clearInterval(timer)
    onTestFinished(this.endRequests)
  }

  async #request(service) {
    const text = await (await fetch(`http://${this.traefik}/${service}`)).text()
    expect(HOSTS).toContain(text)
    return text
  }

  #file() {
    return readFileSync(join(this.confdir, 'out'), 'utf8')
  }
}

function routeTags(name) {
  return ['traefik.enable=true', `traefik.http.routers.${name}.rule=Path(\`/${name}\`)`]
}

function resolve(port, service) {
  const resolver = new Resolver({ timeout: 5000, tries: 2 })
  resolver.setServers([`127.0.0.1:${port}`])
  return resolver.resolve4(`${service}.service.muster`)
}
