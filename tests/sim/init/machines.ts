/**
 * Machines with a member each, as plain data. Whether a member accepts a folder is decided by the real code. Raft is reduced to its outcome:
 * a cluster serves while a majority of its members run and accept each other's certificates.
 */
import assert from 'node:assert'
import { basename } from 'node:path'
import { FolderFile, optionsIn, revokedIn } from '../../../src/member-folder/files.ts'
import { BOOTSTRAP_MARKER } from '../../../src/member-folder/marker.ts'
import { examineFolder, startsFromKept } from '../../../src/server/config/member-folder.ts'
import { casIn, isSigned, leafIn } from './pki.ts'

export const HOSTS = { a: '10.0.0.1', b: '10.0.0.2', c: '10.0.0.3', d: '10.0.0.4' }
export const peerUrlOf = (name) => `https://${HOSTS[name]}:2380`
export const clientUrlOf = (name) => `https://${HOSTS[name]}:2379`

/** `data` is the cluster whose data it holds, with the member's id. `distrusted` is what it has stopped trusting. */
export function newMachine(name) {
  const memory = { kept: undefined, distrusted: { cas: new Set(), revoked: {} } }
  return {
    name,
    etc: {},
    data: undefined,
    isRestoring: false,
    isRunning: false,
    accepted: undefined,
    refusal: undefined,
    ...memory,
  }
}

export function newWorld() {
  const machines = Object.fromEntries(Object.keys(HOSTS).map((name) => [name, newMachine(name)]))
  return { nowMs: 1_800_000_000_000, count: 0, machines, foundedTokens: new Set(), log: [] }
}

const MISSING = Object.assign(new Error('missing'), { code: 'ENOENT' })

export function examine(etc, kept) {
  return examineFolder('etc', kept, isSigned, (path) => {
    if (etc[basename(path)] === undefined) throw MISSING
    return etc[basename(path)]
  })
}

export const optionsOf = ({ accepted }) => optionsIn(accepted.files[FolderFile.options] ?? '')

function accept(machine, folder) {
  const trustedBy = ({ files }) => casIn(`${files[FolderFile.ca] ?? ''}${files[FolderFile.peerCa] ?? ''}`)
  const { distrusted, kept } = machine
  machine.accepted = folder
  if (machine.data === undefined) return
  machine.kept = folder
  if (kept !== undefined && kept.cluster !== folder.cluster) machine.distrusted = { cas: new Set(), revoked: {} }
  if (kept?.cluster !== folder.cluster || kept.generation === undefined) return
  // Nothing orders two folders without a manifest, and a copy that stops before the manifest is such a folder.
  if (kept.generation.number === 0 && folder.generation?.number === 0 && folder.generation.id !== kept.generation.id) {
    machine.distrusted = { cas: new Set(), revoked: {} }
    return
  }
  // --force is the one way back, and says so.
  if (folder.generation?.forcedMs > kept.generation.forcedMs) distrusted.cas.clear()
  else for (const ca of trustedBy(kept)) if (!trustedBy(folder).includes(ca)) distrusted.cas.add(ca)
  if (folder.generation?.forcedMs > kept.generation.forcedMs) distrusted.revoked = {}
  else Object.assign(distrusted.revoked, revokedIn(kept.files))
  for (const ca of trustedBy(folder)) assert(!distrusted.cas.has(ca), `${machine.name} trusts a retired CA again`)
  for (const [name, time] of Object.entries(distrusted.revoked))
    assert(revokedIn(folder.files)[name] >= time, `${machine.name} trusts a revoked certificate of ${name} again`)
}

/** What a running member does once a second. */
export function reload(machine) {
  if (!machine.isRunning) return
  const { offered, refusal } = examine(machine.etc, machine.accepted)
  machine.refusal = refusal
  if (refusal === undefined) accept(machine, offered)
}

export function start(machine) {
  machine.isRunning = false
  const { offered, refusal } = examine(machine.etc, machine.kept)
  const folder = startsFromKept(refusal) ? (machine.kept ?? offered) : offered
  const hasFiles = [FolderFile.options, FolderFile.serverPair, FolderFile.peerPair, FolderFile.peerCa].every(
    (name) => folder.files[name],
  )
  // It listens on the address in its folder, and its data must be those of the folder's cluster.
  const fits = folder.member === machine.name && (machine.data === undefined || !refusal?.isForeign)
  if (machine.isRestoring || !hasFiles || !fits) return
  machine.isRunning = true
  machine.refusal = startsFromKept(refusal) ? refusal : undefined
  accept(machine, folder)
}

function admits({ accepted }, other) {
  const pair = other.accepted.files[FolderFile.peerPair]
  const revokedUpTo = revokedIn(accepted.files)[leafIn(pair).name]
  return isSigned(pair, accepted.files[FolderFile.peerCa]) && !(leafIn(pair).notBeforeMs <= Date.parse(revokedUpTo))
}

const runningIn = ({ machines }) => Object.values(machines).filter(({ isRunning }) => isRunning)
const peersOf = (world, machine) =>
  runningIn(world).filter((other) => other === machine || (admits(machine, other) && admits(other, machine)))
const isMember = ({ data }) => data?.cluster.members.some(({ id }) => id === data.id) === true

export function serves(world, machine) {
  if (!machine.isRunning || !isMember(machine)) return false
  const { cluster } = machine.data
  const voting = peersOf(world, machine).filter((other) => other.data?.cluster === cluster && isMember(other))
  return voting.length > cluster.members.filter(({ isLearner }) => !isLearner).length / 2
}

export const servingIn = (world) => runningIn(world).filter((machine) => serves(world, machine))

export function newCluster(world, options, contents) {
  const members = options['initial-cluster'].split(',').map((entry) => {
    return { id: `id${++world.count}`, name: '', peerURLs: [entry.split('=')[1]], clientURLs: [] }
  })
  return {
    token: options['initial-cluster-token'],
    members,
    keys: new Set(),
    rootHashes: new Set([options['initial-root-token-hash']]),
    ...contents,
  }
}

export function enroll(machine, cluster) {
  const member = cluster.members.find(({ peerURLs }) => peerURLs[0] === peerUrlOf(machine.name))
  if (member === undefined) return
  Object.assign(member, { name: machine.name, clientURLs: [clientUrlOf(machine.name)], isLearner: false })
  machine.data = { cluster, id: member.id }
  machine.etc[BOOTSTRAP_MARKER] = `${cluster.token}\n`
  if (machine.isRunning) accept(machine, machine.accepted)
}

function mayBootstrap(machine) {
  const options = optionsOf(machine)
  return (
    options['initial-cluster-state'] === 'new' &&
    machine.etc[BOOTSTRAP_MARKER]?.trim() !== options['initial-cluster-token']
  )
}

/** Members without data join a cluster that serves, or bootstrap one if their folders allow it. */
export function settle(world) {
  for (const machine of runningIn(world)) reload(machine)
  for (const machine of runningIn(world)) {
    if (machine.data !== undefined) continue
    const peers = peersOf(world, machine)
    const serving = peers.find((other) => serves(world, other))
    if (serving !== undefined) enroll(machine, serving.data.cluster)
    if (serving !== undefined || !mayBootstrap(machine)) continue
    const options = optionsOf(machine)
    const founders = peers.filter((other) => other.data === undefined && mayBootstrap(other))
    if (founders.length <= options['initial-cluster'].split(',').length / 2) continue
    const cluster = newCluster(world, options)
    assert(!world.foundedTokens.has(cluster.token), 'a cluster is founded a second time')
    world.foundedTokens.add(cluster.token)
    for (const founder of founders) enroll(founder, cluster)
  }
}
