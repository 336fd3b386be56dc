/** Bugs in member startup, which appear when an operator wipes, restores, removes or moves members (`tests/sim/lifecycle/`). */
import type { Bug } from './bug.ts'

const DECIDE = 'src/replica/admission/decide.ts'
const ENROLL = 'src/replica/admission/enroll.ts'
const CHARTER = 'src/replica/admission/bootstrap-config.ts'
const FORCE = 'src/replica/start/force-new-cluster.ts'
const ROSTER = 'src/replica/membership/binding-table.ts'

const BUGS: readonly Bug[] = [
  {
    name: 'the id of a disk is computed from flags, so an emptied member votes again',
    file: ENROLL,
    find: '{ disk: ports.randomId() }',
    put: "{ disk: Buffer.from(flags.name).toString('hex') }",
    risks: 'data',
  },
  {
    name: 'an empty member that hears nobody takes that for a first start',
    file: CHARTER,
    find: 'if (memberCount === 1) return { chosen: newConfig }',
    put: 'if (others.length === 0) return { chosen: newConfig }',
    risks: 'progress',
  },
  {
    name: 'a survivor follows the members of another founding',
    file: ROSTER,
    find: "if (!isSameIncarnation(ours, theirs)) return 'founding'",
    put: 'if (theirs.founding !== ours.founding) return undefined',
    risks: 'data',
    // The simulator needs thousands of seeds, and may not find it at all.
    test: 'tests/replica/membership/binding-table.test.ts',
  },
  {
    name: 'a member that an operator removed adds itself back',
    file: 'src/replica/admission/join-handler.ts',
    find: '    const isReplaced = disks[successor] === disk && !members.isRemoved(successor)\n',
    put:
      '    const isReplaced = !members.isRemoved(successor)\n' +
      "    if (isReplaced) await changeMembers(parts, { kind: 'add', id: successor, peerUrls: request.peerUrls })\n",
    risks: 'progress',
  },
  {
    name: 'an emptied member knows its cluster only by the id that its flags give, and not a restored one',
    file: DECIDE,
    find: "return isListed && (state === 'new' || identity === undefined)",
    put: 'return isListed && identity === undefined',
    risks: 'progress',
  },
  {
    name: 'a founder proposes a charter of its own though another may be in use',
    file: 'src/replica/admission/paxos.ts',
    find: 'latest ?? own',
    put: 'own',
    risks: 'progress',
    test: 'tests/replica/admission/bootstrap-config.test.ts',
  },
  {
    name: 'the roster is not written to the disk',
    file: 'src/replica/iteration/disk-write.ts',
    find: 'if (bindings !== undefined) metadata.roster',
    put: 'if (bindings?.hadOlder === true) metadata.roster',
    risks: 'data',
    test: 'tests/replica/membership/binding-table.test.ts',
  },
  {
    name: 'a member is looked for only where the list says',
    file: 'src/replica/membership/addresses.ts',
    find: '[...reached, ...listed, ...extra]',
    put: '[...reached, ...listed]',
    risks: 'progress',
  },
  {
    name: 'a member that was away while its leader moved does not find it again',
    file: 'src/server/cluster/handshakes.ts',
    find: '    members.setExtraUrls(from, peerUrls)\n',
    put: '',
    risks: 'progress',
    test: 'tests/server/cluster/handshakes.test.ts',
  },
  {
    name: 'emptied members found a cluster beside a survivor that went on alone',
    file: DECIDE,
    find: "('listing' in probe ? [probe] : [])",
    put: "('listing' in probe && probe.listing.members.length > 1 ? [probe] : [])",
    risks: 'data',
  },
  {
    name: 'emptied members forget the survivor while it restarts',
    file: DECIDE,
    find: 'if (knownCluster === identity?.clusterId) return',
    put: "if (knownCluster === '') return",
    risks: 'data',
  },
  {
    name: 'a forgotten --force-new-cluster acts at every start',
    file: FORCE,
    find: 'flags.forceNewCluster || null',
    put: "flags.forceNewClusterFrom === 'never' || null",
    risks: 'data',
  },
  {
    name: 'a forced cluster gives out indexes that clients have seen',
    file: FORCE,
    find: 'RECOVERY_GAP = 50_000_000',
    put: 'RECOVERY_GAP = 0',
    risks: 'data',
  },
  {
    name: 'members restored with different --index-ahead form one cluster',
    file: 'src/disk/backup/restore.ts',
    find: 'indexAhead === INDEX_AHEAD ?',
    put: 'indexAhead >= 0 ?',
    risks: 'data',
  },
  {
    name: 'only the sitting leader knows that a member was rolled back',
    file: 'src/replica/membership/members.ts',
    find: 'if (voterWithDataLoss !== undefined) this.bindings.markRolledBack(voterWithDataLoss)',
    put: 'if (voterWithDataLoss !== undefined) this.#reportedRolledBack.add(voterWithDataLoss)',
    risks: 'data',
  },
]

export const ADMISSION_BUGS: readonly Bug[] = BUGS.map((bug) => ({ ...bug, needsOperator: true }))
