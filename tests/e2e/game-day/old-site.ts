/** A game-day deployment on release 1.3.0, and the steps that upgrade it one process at a time. */
import { MUSTER, MUSTERD } from '../../support/commands.ts'
import { releasedProgram } from '../../support/release.ts'
import { Site } from './site.ts'

export class OldSite extends Site {
  /** Whether what is started from now on is of this release. Traefik's proxy stays old, and the operator's command is always new. */
  isUpgraded = false

  async open() {
    this.old = { [MUSTERD]: await releasedProgram('musterd'), [MUSTER]: await releasedProgram('muster') }
    await super.open()
  }

  start(name, words, options) {
    if (this.isUpgraded || name === 'muster') return super.start(name, words, options)
    return super.start(
      name,
      words.map((word) => this.old[word] ?? word),
      options,
    )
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
}
