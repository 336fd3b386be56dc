/** A game-day deployment whose members and credentials come from `muster init`, with a token for each kind of agent. */

import { X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { expect } from 'vitest'
import { formatConnectionFile, readConnectionFile } from '../../../src/client/transport/connection-file.ts'
import { replaceFile } from '../../../src/platform/replace-file.ts'
import { Site, until } from './site.ts'

/** `reader` renders the file, which needs both the configuration and the services. */
const ACCESS = `
services: [web]
roles: { reader: { read: [/] } }
users: { reader: [reader], dns: [muster:discovery], traefik: [muster:discovery] }
`
const USERS = ['web', 'reader', 'dns', 'traefik']

const wordOf = ({ name, host, port, peerPort }) => `${name}=${host}:${port}:${peerPort}`

export class InitSite extends Site {
  /** The connection file of a user. */
  fileOf(user) {
    return this.path(user === 'root' ? 'cluster/admin/connection.json' : `${user}.json`)
  }

  async found(members) {
    await this.command(['init', '--dir', this.path('cluster'), ...members.map(wordOf)])
  }

  get rootOptions() {
    const connectionFile = this.fileOf('root')
    return { auth: { connectionFile }, tls: { connectionFile } }
  }

  get rootFlags() {
    return ['--connection', this.fileOf('root')]
  }

  /** Its folder would have it listen on all addresses, as for any host name. */
  memberFlags({ name }) {
    return ['--config-file', this.path(`cluster/${name}`), '--data-dir', this.path(name)]
  }

  agentFlags(user) {
    return ['--connection', this.fileOf(user)]
  }

  get proxyFlags() {
    return ['--proxy-connection', this.fileOf('traefik')]
  }

  get traefikLogin() {
    return []
  }

  async grantAccess() {
    writeFileSync(this.path('access.yaml'), ACCESS)
    expect(await this.muster('access', 'apply', this.path('access.yaml'))).toContain('Made')
    for (const user of USERS) await this.#newToken(user)
  }

  async addMember(member) {
    await until('a new member', async () =>
      /expects/.test(await this.muster('init', '--dir', this.path('cluster'), '--add', wordOf(member))),
    )
  }

  /** As the operator hands the new endpoints out. */
  async publish() {
    const endpoints = this.members.map(({ host, port }) => `https://${host}:${port}`)
    for (const file of ['root', ...(this.hasAccess ? USERS : [])].map((user) => this.fileOf(user)))
      await replaceFile(file, formatConnectionFile({ ...readConnectionFile(file), endpoints }))
  }

  /** As docs/users.md says: the new one first. No agent is given time in between. */
  async replaceTokens() {
    const listed = async () =>
      JSON.parse((await this.root.request('GET', '/muster/v1/tokens')).text).tokens.map(({ id }) => id)
    const old = await until('the tokens', listed)
    for (const user of ['root', ...USERS]) await this.#newToken(user)
    for (const id of old)
      await until('a revocation', async () => /Revoked|no token/.test(await this.muster('token', 'revoke', id)))
    expect((await until('the tokens', listed)).filter((id) => old.includes(id))).toEqual([])
  }

  async renewCertificates() {
    await this.command(['init', '--dir', this.path('cluster'), '--renew'])
    for (const member of this.members) {
      for (const [side, file] of Object.entries({ client: 'server.pem', peer: 'peer.pem' })) {
        const { validToDate } = new X509Certificate(readFileSync(this.path(`cluster/${member.name}/${file}`)))
        const metric = `muster_certificate_expiry_timestamp_seconds{side="${side}"}`
        await until(`the new ${file}`, async () => (await this.metric(member, metric)) === validToDate / 1000)
      }
    }
  }

  /** By the members' names, which the file then has too. */
  #newToken(user) {
    const words = ['token', 'add', user, '--out', this.fileOf(user)]
    return until(`a token for ${user}`, async () => / is in /.test(await this.command([...this.rootFlags, ...words])))
  }
}
