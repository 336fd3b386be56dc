/**
 * The deployment for a game day: members with TLS and authentication, their disks, two name servers, and a separate network path from the
 * sidecars to the members.
 *
 * Each process gets its own /etc/resolv.conf. For sidecars, the members' names resolve to relays, which can be cut without affecting other
 * clients.
 */
import { randomInt } from 'node:crypto'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFailed, onTestFinished } from 'vitest'
import { MusterClient } from '../../../src/entry/client.ts'
import { TestAuthority, writePair } from '../../support/certificates.ts'
import { NODE } from '../../support/child.ts'
import { MUSTER, MUSTERD } from '../../support/commands.ts'
import { startDns } from '../../support/dns-server.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'
import { buildSlowDisk } from '../../support/slow-disk.ts'
import { TcpProxy } from '../../support/tcp-proxy.ts'

export const DOMAIN = 'game.test'
const RELAYS = '127.0.0.2'

/** Generous, since two faults at once may each need their time. */
export const until = (what, look) => eventually(what, look, 120_000)

export class Site {
  ca = new TestAuthority()
  members = []
  firstNameServers = []
  #zones = { direct: {}, relayed: {} }
  #isCut = false
  #count = 0
  #started = new Map()

  async open() {
    this.folder = await scratchDir()
    this.slowDisk = buildSlowDisk(this.folder)
    for (const [way, zone] of Object.entries(this.#zones)) {
      // A resolver knows no other port, so the addresses are what is drawn.
      const hosts = [1, 2].map((last) => `127.${randomInt(1, 255)}.${randomInt(255)}.${last}`)
      const servers = await Promise.all(hosts.map((host) => startDns(zone, 53, host)))
      for (const server of servers) onTestFinished(() => void server.close())
      this.firstNameServers.push(servers[0])
      writeFileSync(this.path(`${way}.conf`), hosts.map((host) => `nameserver ${host}\n`).join(''))
    }
    onTestFailed(() => {
      for (const [name, { stdout, stderr }] of this.#started)
        console.error(`--- ${name}\n${(stdout + stderr).slice(-3000)}`)
    })
    onTestFinished(() => this.root?.close())
    const members = [await this.planMember(), await this.planMember(), await this.planMember()]
    await this.found(members)
    await this.setMembers(members)
    await this.publish()
    await this.startMembers()
    await this.grantAccess()
    this.hasAccess = true
  }

  async found() {
    this.tls = await this.ca.writeSide(this.folder, { hosts: [DOMAIN, `*.${DOMAIN}`, '127.0.0.1'] })
  }

  async grantAccess() {
    await this.administer('users/root', { user: 'root', password: 'r' })
    await this.administer('roles/app', { role: 'app', permissions: { kv: { read: ['/*'], write: ['/services/*'] } } })
    for (const user of ['agent', 'traefik'])
      await this.administer(`users/${user}`, { user, password: 'first', roles: ['app'] })
    await this.administer('enable')
    await this.administer('roles/guest', undefined, 'DELETE')
    mkdirSync(this.path('agent'))
    this.writePassword('first')
    await this.writeCertificate()
  }

  writePassword(password) {
    writeFileSync(this.path('agent/password'), `${password}\n`)
  }

  async writeCertificate(validToMs) {
    const pair = this.ca.issue({ cn: 'fleet', validToMs })
    await writePair(this.path('agent'), pair)
    return pair
  }

  get rootOptions() {
    const { certFile, keyFile, trustedCaFile: caFile } = this.tls
    return { auth: 'root:r', tls: { certFile, keyFile, caFile } }
  }

  get rootFlags() {
    const { certFile, keyFile, trustedCaFile } = this.tls
    return ['-u', 'root:r', '--cacert', trustedCaFile, '--cert', certFile, '--key', keyFile]
  }

  memberFlags(member) {
    const advertised = ['--advertise-client-urls', `https://${member.host}:${member.port}`]
    return [
      ...this.identityOf(member),
      ...advertised,
      ...this.tlsFlags(''),
      ...this.tlsFlags('peer-'),
      '--hold-mass-expiry',
    ]
  }

  agentFlags() {
    return [
      ...['--discovery-srv', DOMAIN, '-u', 'agent', '--password-file', this.path('agent/password')],
      ...[
        '--cacert',
        this.tls.trustedCaFile,
        '--cert',
        this.path('agent/cert.pem'),
        '--key',
        this.path('agent/key.pem'),
      ],
    ]
  }

  get proxyFlags() {
    return [...this.tlsFlags('peer-'), '--discovery-srv', DOMAIN]
  }

  get traefikLogin() {
    return ['endpoint.token=traefik:first']
  }

  addMember({ peerUrl }) {
    return until('a new member', () => this.root.members.add([peerUrl]))
  }

  path(name) {
    return join(this.folder, name)
  }

  start(name, words, { way = 'direct', env = {} } = {}) {
    const script = `mount --bind ${this.path(`${way}.conf`)} /etc/resolv.conf && exec "$@"`
    const child = startChild('unshare', ['-rm', 'sh', '-c', script, 'sh', ...words], {
      env: { MUSTER_RUNTIME_DIR: this.path('run'), ...env },
    })
    this.#started.set(name, child)
    return child
  }

  async planMember() {
    const name = `m${++this.#count}`
    const host = `${name}.${DOMAIN}`
    const [port, peerPort] = [await freePort(), await freePort()]
    const relay = await new TcpProxy(() => (this.#isCut ? 0 : port)).listen(port, RELAYS)
    onTestFinished(() => relay.close())
    this.#zones.direct[host] = [{ address: '127.0.0.1' }]
    this.#zones.relayed[host] = [{ address: RELAYS }]
    return {
      name,
      host,
      port,
      peerPort,
      relay,
      url: `https://127.0.0.1:${port}`,
      peerUrl: `https://${host}:${peerPort}`,
    }
  }

  async setMembers(members) {
    this.members = members
    await this.root?.close()
    this.root = new MusterClient({
      endpoints: members.map(({ url }) => url),
      syncMs: 0,
      ...this.rootOptions,
    })
  }

  /** Gives the current members as endpoints. Agents and the proxy need them at a start and after a restore. */
  publish() {
    for (const zone of Object.values(this.#zones)) {
      zone[`_etcd-client-ssl._tcp.${DOMAIN}`] = this.members
      zone[`_etcd-server-ssl._tcp.${DOMAIN}`] = this.members.map(({ host, peerPort }) => ({ host, port: peerPort }))
    }
  }

  get initialCluster() {
    return ['--initial-cluster', this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()]
  }

  identityOf({ name, peerUrl }) {
    return [
      '--name',
      name,
      '--data-dir',
      this.path(name),
      '--initial-advertise-peer-urls',
      peerUrl,
      ...this.initialCluster,
    ]
  }

  tlsFlags(side) {
    const { certFile, keyFile, trustedCaFile } = this.tls
    return [
      `--${side}cert-file`,
      certFile,
      `--${side}key-file`,
      keyFile,
      `--${side}trusted-ca-file`,
      trustedCaFile,
      `--${side}client-cert-auth`,
    ]
  }

  async startMember(member, more = []) {
    const { name, peerPort, url } = member
    const listening = ['--listen-client-urls', url, '--listen-peer-urls', `https://127.0.0.1:${peerPort}`]
    const words = [NODE, MUSTERD, ...this.memberFlags(member), ...listening, ...more]
    member.child = this.start(name, words, {
      env: { LD_PRELOAD: this.slowDisk, SLOW_DISK_FILE: this.path(`${name}.delay`) },
    })
    await member.child.untilOutput(/^musterd is ready/m, 120_000)
  }

  startMembers() {
    return Promise.all(this.members.map((member) => this.startMember(member)))
  }

  killMembers() {
    return Promise.all(this.members.map(({ child }) => child.end()))
  }

  delaySyncs({ name }, ms) {
    writeFileSync(this.path(`${name}.delay`), `${ms}`)
  }

  emptyDisk({ name }) {
    rmSync(this.path(name), { recursive: true })
  }

  breakSidecarConnections(staysCut = this.#isCut) {
    this.#isCut = staysCut
    for (const { relay } of this.members) relay.cut()
  }

  /** Runs `muster` as root. */
  muster(...words) {
    return this.command(['--no-sync', '--endpoints', this.root.endpoints.join(), ...this.rootFlags, ...words])
  }

  /** Returns all that `muster` printed, on one line. */
  async command(words) {
    const child = this.start('muster', [NODE, MUSTER, ...words])
    await child.exited
    return (child.stdout + child.stderr).replace(/\s+/g, ' ')
  }

  async metric({ url }, name) {
    const { text } = await this.root.request('GET', '/metrics', { endpoint: url })
    return Number(
      text
        .split('\n')
        .find((line) => line.startsWith(`${name} `))
        ?.split(' ')[1],
    )
  }

  administer(target, body, method = 'PUT') {
    return until(target, async () => (await this.root.request(method, `/v2/auth/${target}`, { body })).status < 300)
  }
}
