/** Serious operator mistakes. Each starts from a healthy cluster, and leaves a cluster that can be repaired by following the manual. */
import { MemoryFiles } from '../../support/memory-files.ts'
import type { NothingLost } from '../checkers/nothing-lost.ts'
import { checkEqualIndexes, checkFreshIndex, checkStaysOut } from '../checkers/recovery.ts'
import { keysIn, SurvivingCopy } from '../checkers/surviving-copy.ts'
import { SimFailure } from '../failure.ts'
import { ELECTION_MS } from '../settings.ts'
import { restoreBackup, takeBackup } from './backups.ts'
import type { Machine } from './machine.ts'
import type { LifeOperator } from './operator.ts'
import type { Site } from './site.ts'

interface Scene {
  readonly site: Site
  readonly operator: LifeOperator
  readonly ledger: NothingLost
}

export const MISTAKES: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  /** The emptied members boot with their usual flags, and the option stays on. */
  async forceAndForget(scene) {
    const { site, operator } = scene
    const survivor = site.random.pick(site.machines)
    survivor.force = { forceNewCluster: true, forceNewClusterFrom: '' }
    await loseAllBut(survivor, scene)
    await operator.mendUntilSettled()
    const { clusterId } = survivor.running
    await restart(survivor, scene)
    if (site.random.chance(0.7)) return
    survivor.force = { forceNewCluster: true, forceNewClusterFrom: clusterId }
    await loseAllBut(survivor, scene)
  },

  async restoreUnequally(scene) {
    const { site, operator, ledger } = scene
    const { machines, random } = site
    const odd = random.pick(machines)
    const backup = await takeBackup(odd, site.randomId())
    for (const machine of machines) machine.stop()
    for (const machine of machines) {
      ledger.restored(await restoreBackup(machine, backup, operator.members(), machine === odd ? 5000 : undefined))
    }
    await operator.startSome(machines, 1)
    await site.run(6 * ELECTION_MS)
    checkEqualIndexes(machines.flatMap(({ running }) => running ?? []))
    await restoreBackup(odd, backup, operator.members())
  },

  /** A follower is started from an old copy of its disk, and once more under the next leader. */
  async rollBack(scene) {
    const { site } = scene
    const leads = ({ running }: Machine): boolean => running?.replica.roleView.role === 'leader'
    await must(site, 'there is no leader', () => site.machines.some(leads))
    const leader = site.machines.find(leads)
    const machine = site.random.pick(site.machines.filter((one) => one !== leader))
    const { replica } = machine.running
    const old = new MemoryFiles().copyFrom(machine.disk.files)
    const { lastIndex } = replica.status()
    await must(site, 'nothing is written', () =>
      leader.running.replica
        .status()
        .progress.some(({ id, matchIndex }) => id === replica.id && matchIndex > lastIndex),
    )
    for (let round = 0; round < 2; round++) {
      machine.stop()
      Object.assign(machine, { isDamaged: false, copy: new SurvivingCopy() }).disk.files.copyFrom(old)
      if (round > 0) await restart(leader, scene)
      boot(machine, scene)
      await site.run(8 * ELECTION_MS)
      checkStaysOut(machine.running, replica.id)
    }
  },
}

async function loseAllBut(survivor: Machine, scene: Scene): Promise<void> {
  const { site, operator, ledger } = scene
  const others = site.machines.filter((machine) => machine !== survivor)
  survivor.stop()
  await site.run(site.random.between(0, 8 * ELECTION_MS))
  const seenIndex = Math.max(...others.map(({ running }) => running?.replica.store.storeIndex ?? 0))
  for (const machine of others) machine.lose('disk')
  boot(survivor, scene)
  await must(site, 'the survivor does not start', () => survivor.running !== undefined)
  const { store } = survivor.running.replica
  checkFreshIndex(store, seenIndex)
  ledger.restored(keysIn(store))
  for (const machine of others) boot(machine, scene)
  await site.run(3 * ELECTION_MS)
  await restart(survivor, scene)
  operator.planToAdd(others)
}

async function restart(machine: Machine, scene: Scene): Promise<void> {
  const { site } = scene
  machine.stop()
  await site.run(site.random.between(0, 4 * ELECTION_MS))
  boot(machine, scene)
  await site.run(3 * ELECTION_MS)
}

function boot(machine: Machine, { operator }: Scene): void {
  const { name, url } = machine
  machine.start({
    name,
    peerUrls: [url],
    initialCluster: operator.members(),
    initialClusterState: 'new',
    token: 'sim',
    mayRejoin: false,
  })
}

async function must(site: Site, otherwise: string, holds: () => boolean): Promise<void> {
  if (!(await site.until(holds, 30 * ELECTION_MS))) throw new SimFailure('no progress', otherwise)
}
