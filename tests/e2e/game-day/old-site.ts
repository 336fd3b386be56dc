/** The machines of a game day on release 1.1.0, and their upgrade one process at a time. */
import { dirname, join } from 'node:path'
import { expect } from 'vitest'
import { MUSTER, MUSTERD } from '../../support/commands.ts'
import { releasedServer } from '../../support/release.ts'
import { Site, until } from './site.ts'

/** Flags that 1.1.0 does not have, with the number of their values. */
const NEW_FLAGS = { '--hold-mass-expiry': 0, '--cache-dir': 1 }

export class OldSite extends Site {
  /** Whether what is started from now on is of this release. Traefik's proxy stays old, and the operator's command is always new. */
  isUpgraded = false

  async open() {
    const musterd = await releasedServer('1.1.0')
    this.old = { [MUSTERD]: musterd, [MUSTER]: join(dirname(musterd), 'muster.ts') }
    await super.open()
  }

  start(name, words, options) {
    if (this.isUpgraded || name === 'muster') return super.start(name, words, options)
    const known = words.filter((word, at) => !(word in NEW_FLAGS) && NEW_FLAGS[words[at - 1]] !== 1)
    return super.start(
      name,
      known.map((word) => this.old[word] ?? word),
      options,
    )
  }

  agentFlags() {
    const { certFile, keyFile, trustedCaFile } = this.tls
    const endpoints = this.members.map(({ host, port }) => `https://${host}:${port}`).join()
    return [
      '--endpoints',
      endpoints,
      '-u',
      'agent:first',
      '--ca-file',
      trustedCaFile,
      '--cert-file',
      certFile,
      '--key-file',
      keyFile,
    ]
  }
}

/** Each of them meets agents or members of the other release. */
export const UPGRADES = {
  async 'members are upgraded'(site, fleet) {
    site.isUpgraded = true
    for (const member of site.members) {
      member.child.kill('SIGTERM')
      await member.child.exited
      await site.startMember(member)
      await fleet.changeArrives()
      await fleet.renewing()
    }
  },

  async 'agents are upgraded'(site, fleet) {
    site.isUpgraded = true
    await fleet.restartSidecars()
    await fleet.restartReaders()
  },

  async 'agents come to share their renewals'(site) {
    const shown = async () => (await site.root.get('/services/web/127.0.1.1')).node.modifiedIndex
    // A refresh takes a store index for each key.
    await until('one index for record and address', async () => {
      const { node } = await site.root.get('/services/web/_meta/127.0.1.1')
      return expect(await shown()).toBe(node.modifiedIndex) ?? true
    })
  },
}
