/** What an administrator can do with a copy of the cluster's folders. `muster init` is the real plan, applied to files in memory. */
import assert from 'node:assert'
import { basename, dirname } from 'node:path'
import { hashToken } from '../../../src/auth/token-text.ts'
import { applyActions } from '../../../src/init/apply.ts'
import { NO_KEYS_ADVICE } from '../../../src/init/plan/certificates.ts'
import type { Plan } from '../../../src/init/plan/draft.ts'
import { BACKDATED_MS } from '../../../src/init/plan/inputs.ts'
import { parseMemberArg } from '../../../src/init/plan/member-spec.ts'
import { planInit } from '../../../src/init/plan/plan.ts'
import { FolderFile, manifestIn, optionsIn, revokedIn } from '../../../src/member-folder/files.ts'
import { BOOTSTRAP_MARKER } from '../../../src/member-folder/marker.ts'
import { startsFromKept } from '../../../src/server/config/member-folder.ts'
import { clientUrlOf, enroll, examine, HOSTS, newCluster, reload, serves, settle } from './machines.ts'
import { casIn, isSigned, issue, leafIn, newCa, PARSERS, tokenOf } from './pki.ts'

const CONNECTION = 'admin/connection.json'
class Interrupted extends Error {}

/** A copy is a map from paths to texts. */
export const folderIn = (copy, name) =>
  Object.fromEntries([...copy].filter(([path]) => dirname(path) === name).map(([path, text]) => [basename(path), text]))

export const recordIn = (copy) => JSON.parse(copy.get('admin/cluster.json') ?? '{"seats":[]}')

export const connectionIn = (copy) => JSON.parse(copy.get(CONNECTION) ?? '{"endpoints":[]}')

/** Without a token, the administrator has given root a password on a machine. */
function logsIn(world, machine, { ca, token }) {
  const isVerified = serves(world, machine) && isSigned(machine.accepted.files[FolderFile.serverPair], ca)
  return isVerified && (token === undefined || machine.data.cluster.rootHashes.has(hashToken(token)))
}

export function reach(world, connection) {
  return Object.values(world.machines).find(
    (machine) => connection.endpoints.includes(clientUrlOf(machine.name)) && logsIn(world, machine, connection),
  )?.data.cluster
}

/** As `src/init/read-cluster.ts` finds it. */
function clusterState(world, connection) {
  const members = reach(world, connection)?.members
  const isGiven = ({ name }) => connection.endpoints.includes(clientUrlOf(name))
  const isListed = ({ name }) => members?.some(({ clientURLs }) => clientURLs.includes(clientUrlOf(name)))
  const asked = Object.values(world.machines).filter(
    (machine) =>
      machine.isRunning &&
      machine.data &&
      (isGiven(machine) || (isListed(machine) && logsIn(world, machine, connection))),
  )
  const answers = asked.map((machine) => {
    const { cluster, member, generation, files } = machine.accepted
    const answer = {
      url: clientUrlOf(machine.name),
      name: member,
      identity: { cluster, member, generation, isRefusing: machine.refusal !== undefined },
    }
    if (!logsIn(world, machine, connection)) return answer
    const { [FolderFile.serverPair]: server, [FolderFile.peerPair]: peer, ...rest } = files
    const loaded = (name, pair) =>
      casIn(files[`${name}.pem`]).map((sha256) => ({ name, sha256, isInUse: leafIn(pair).signer === sha256 }))
    return {
      ...answer,
      contents: { files: rest, hosts: leafIn(server).hosts },
      loadedCas: [...loaded('ca', server), ...loaded('peer-ca', peer)],
    }
  })
  return { members: structuredClone(members), whyNoMembers: 'no member answers', answers }
}

/** The flags of `muster init`, as a message names them. */
function requestOf(words) {
  const [flag, value] = words.replace('--force', '').trim().split(' ')
  const specsOf = (text) => text.split(' ').reduce((specs, one) => parseMemberArg(one, specs), [])
  const modes = {
    '': () => ({ kind: 'update' }),
    '--refresh': () => ({ kind: 'refresh' }),
    '--renew': () => ({ kind: 'renew' }),
    '--adopt': () => ({ kind: 'adopt' }),
    '--add': () => ({ kind: 'add', spec: specsOf(value)[0] }),
    '--remove': () => ({ kind: 'remove', name: value }),
    '--replace-ca': () => ({ kind: 'replaceCa', step: value }),
  }
  return {
    directory: '.',
    force: words.includes('--force'),
    mode: modes[flag]?.() ?? { kind: 'create', specs: specsOf(words) },
  }
}

/**
 * Runs `muster init WORDS`, and is interrupted after `changesMax` changes.
 * @returns its `refusal`, or its `instructions` if it came to its end.
 */
export async function init(
  world,
  copy,
  words,
  { changesMax = Number.POSITIVE_INFINITY, connection = connectionIn(copy) } = {},
) {
  world.nowMs += 1000
  const id = ++world.count
  const fresh = {
    nowMs: world.nowMs,
    generationId: `g${id}`,
    clusterToken: `cluster${id}`,
    rootToken: tokenOf(id),
    cas: { ca: newCa(`ca${id}`), 'peer-ca': newCa(`peer${id}`) },
  }
  const files = {
    read: (path) => (copy.has(path) ? Buffer.from(copy.get(path)) : undefined),
    namesIn: (folder) =>
      Object.keys(folderIn(copy, folder)).length > 0 ? Object.keys(folderIn(copy, folder)) : undefined,
  }
  const [request, state, cluster] = [requestOf(words), clusterState(world, connection), reach(world, connection)]
  let plan: Plan
  try {
    plan = planInit({ request, files, cluster: state, fresh, parsers: PARSERS })
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    world.log.push(`  init ${words}: ${error.message}`)
    return { refusal: error.message }
  }
  if (request.mode.kind === 'adopt') cluster.rootHashes.add(hashToken(fresh.rootToken))
  let changes = 0
  const change = (apply) => async (action) => {
    if (changes++ >= changesMax) throw new Interrupted()
    apply(action)
  }
  try {
    await applyActions(plan.actions, {
      issue: async (ca, wanted) => issue(ca, wanted, Math.floor((world.nowMs - BACKDATED_MS) / 1000) * 1000),
      changeFile: change(({ kind, path, text }) => (kind === 'write' ? copy.set(path, text) : copy.delete(path))),
      changeMembers: change(({ kind, id: memberId, peerURLs }) => {
        if (kind === 'addMember')
          cluster.members.push({ id: `id${id}`, name: '', peerURLs, clientURLs: [], isLearner: true })
        else cluster.members = cluster.members.filter((member) => member.id !== memberId)
      }),
    })
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error
    checkThatRepeatingLeadsOn(copy)
    world.log.push(`  init ${words}: interrupted after ${changesMax} of ${plan.actions.length} actions`)
    return {}
  }
  world.log.push(`  init ${words}: generation ${recordIn(copy).generation.number} (${recordIn(copy).generation.id})`)
  const lacksKeys = request.mode.kind === 'adopt' || plan.notices.includes(NO_KEYS_ADVICE)
  checkThatCopyingLeadsOn(world, copy, state, lacksKeys, request.force)
  return { instructions: plan.instructions.join('\n'), lacksKeys, answers: state.answers }
}

/** A member may get a folder of the interrupted run. The next run from this copy must not take that for somebody else's. */
function checkThatRepeatingLeadsOn(copy) {
  const { seats, generation } = recordIn(copy)
  for (const { name } of seats) {
    const written = manifestIn(folderIn(copy, name))?.generation
    assert(
      written === undefined || [generation?.id, ...(generation?.ancestors ?? [])].includes(written.id),
      `the folder of ${name} is ahead of its admin folder`,
    )
  }
}

/** A member that missed `--replace-ca now` still has certificates of CAs that a member with a later generation has retired. */
function hasRetiredCertificate(world, { generation, files }) {
  const isRetiredIn = (later) =>
    !isSigned(files[FolderFile.serverPair], later[FolderFile.ca]) ||
    !isSigned(files[FolderFile.peerPair], later[FolderFile.peerCa])
  return Object.values(world.machines).some(
    (other) =>
      serves(world, other) &&
      other.accepted.generation?.number > generation?.number &&
      isRetiredIn(other.accepted.files),
  )
}

/** A run that ends well says to copy the folders. So every member that it has asked must accept them, and lose no revocation by them. */
function checkThatCopyingLeadsOn(world, copy, { answers }, lacksKeys, isForced) {
  for (const { name, contents } of answers) {
    const { accepted } = world.machines[name]
    if (!recordIn(copy).seats.some((seat) => seat.name === name)) continue
    const { offered, refusal } = examine({ ...accepted.files, ...folderIn(copy, name) }, accepted)
    // Without the CAs' keys, a folder brings no certificate to a member that has other CAs. The next step says so.
    const hasOtherCas = isForced || contents === undefined || hasRetiredCertificate(world, accepted)
    if (refusal?.isForeign || (lacksKeys && hasOtherCas)) continue
    assert(refusal === undefined, `init went on, but ${name} refuses its folder: ${refusal?.reason}`)
    for (const [removed, time] of Object.entries(revokedIn(contents?.files ?? {})))
      assert(revokedIn(offered.files)[removed] >= time, `init forgets that ${name} has revoked ${removed}`)
  }
}

/** Any other command with root's connection file. `src/init/mark-founded.ts` leaves its markers. @returns the cluster, if it answers. */
export function use(world, copy) {
  const cluster = reach(world, connectionIn(copy))
  const { seats, clusterToken } = recordIn(copy)
  if (cluster !== undefined)
    for (const name of ['admin', ...seats.map((seat) => seat.name)])
      copy.set(`${name}/${BOOTSTRAP_MARKER}`, `${clusterToken}\n`)
  return cluster
}

/** The manual's recipe, which revokes the old token only if the folders have the new one. */
export async function replaceRootToken(world, copy) {
  const [cluster, old] = [use(world, copy), connectionIn(copy)]
  if (cluster === undefined) return {}
  const token = tokenOf(++world.count)
  cluster.rootHashes.add(hashToken(token))
  copy.set(CONNECTION, JSON.stringify({ ...old, token }))
  const result = await init(world, copy, '--refresh')
  if (result.refusal !== undefined) return result
  copyFolders(world, copy)
  cluster.rootHashes.delete(hashToken(old.token))
  return result
}

/** As `tar` does: one file at a time, over those that are there. The member may look at any moment. */
export function copyFolder(copy, name, machine, { order = (names) => names, looks = () => false } = {}) {
  const { [BOOTSTRAP_MARKER]: marker, ...files } = folderIn(copy, name)
  // A copy that stops with all files but the marker is beyond this model.
  if (marker !== undefined) machine.etc[BOOTSTRAP_MARKER] = marker
  for (const file of order(Object.keys(files))) {
    machine.etc[file] = files[file]
    if (looks()) reload(machine)
  }
}

export function copyFolders(world, copy) {
  for (const { name } of recordIn(copy).seats) copyFolder(copy, name, world.machines[name])
  settle(world)
}

/** `muster snapshot restore --config-file`. Members that restore the same file from the same folders form one cluster. */
export function restore(world, machine, snapshot) {
  const { offered, refusal } = examine(machine.etc, machine.kept)
  if (machine.data !== undefined || startsFromKept(refusal) || offered.member !== machine.name) return
  const options = optionsIn(machine.etc[FolderFile.options])
  machine.etc[BOOTSTRAP_MARKER] = `${options['initial-cluster-token']}\n`
  machine.isRestoring = snapshot === undefined
  if (snapshot === undefined) return
  const { hash } = JSON.parse(machine.etc[FolderFile.rootToken])
  const key = `${options['initial-cluster-token']} ${options['initial-cluster']} ${hash}`
  const contents = { keys: new Set(snapshot.keys), rootHashes: new Set([...snapshot.rootHashes, hash]) }
  if (!snapshot.restored.has(key)) snapshot.restored.set(key, newCluster(world, options, contents))
  enroll(machine, snapshot.restored.get(key))
}

export const memberWords = (names) => names.map((name) => `${name}=${HOSTS[name]}`).join(' ')
