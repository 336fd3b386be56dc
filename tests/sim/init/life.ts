/**
 * One life of a cluster with two careless administrators, who each have a copy of its folders. They repeat, skip, interrupt and reorder the
 * manual's steps, and copy folders to the wrong machines. After each step:
 *
 * - At most one cluster serves, and it has every acknowledged key, unless a restore took it back.
 * - No member trusts a CA or a certificate again that it has stopped trusting (`machines.ts`).
 * - What a message says to do leads on. At the end, following messages alone gives a healthy cluster.
 */
import assert from 'node:assert'
import { FolderFile, optionsIn } from '../../../src/member-folder/files.ts'
import { Prng } from '../prng.ts'
import {
  connectionIn,
  copyFolder,
  copyFolders,
  folderIn,
  init,
  memberWords,
  reach,
  recordIn,
  replaceRootToken,
  restore,
  use,
} from './administrator.ts'
import { clientUrlOf, HOSTS, newMachine, newWorld, serves, servingIn, settle, start } from './machines.ts'

const STEPS = 25
const MESSAGES_MAX = 8
const NAMES = Object.keys(HOSTS)
const COMMANDS = ['', '--renew', '--replace-ca trust', '--replace-ca sign', '--replace-ca finish', '--replace-ca now']

/** Without these, the lives would pass because nothing happens in them. */
const MILESTONES = [
  /--replace-ca finish: generation/,
  /--remove \w: generation/,
  /--add \S+: generation/,
  /--adopt: generation/,
  /--force: generation/,
  /interrupted after/,
  /is an old copy/,
  /has diverged/,
  /those of 1\.3\.0/,
  /restored, and 3 members serve/,
  /restored, and 0 members serve/,
]

const machinesOf = (world) => Object.values(world.machines)

function startAll(world) {
  for (const machine of machinesOf(world)) start(machine)
  settle(world)
}

/** Moves the data away. The kept folder stays, as a dot file does, unless the machine is a new one. */
function wipe(world, name, isNewMachine) {
  if (isNewMachine) world.machines[name] = newMachine(name)
  else Object.assign(world.machines[name], { data: undefined, isRunning: false })
}

/** Turns files into those of 1.3.0. */
function dropGenerations(files) {
  for (const [path, text] of files) {
    if (path.endsWith(FolderFile.manifest)) files.delete(path)
    else if (path.endsWith('cluster.json'))
      files.set(
        path,
        JSON.stringify({ ...JSON.parse(text), generation: undefined, optionsOfGenerationZero: undefined }),
      )
    else files.set(path, text.replace(/^# Version .*\n/, ''))
  }
  return files
}

async function firstDay(world, random) {
  const found = async () => {
    const copy = new Map()
    await init(world, copy, memberWords(['a', 'b', 'c']), { connection: { endpoints: [] } })
    copyFolders(world, copy)
    startAll(world)
    return copy
  }
  world.trial = await found()
  use(world, world.trial)
  for (const name of NAMES) wipe(world, name, random.chance(0.5))
  const ann = await found()
  if (random.chance(0.5)) use(world, ann)
  else await init(world, ann, '')
  Object.assign(world, { copies: [ann, new Map(ann)], token: recordIn(ann).clusterToken, acknowledged: new Set() })
  if (random.chance(0.3)) await goBackToLastRelease(world, random)
  saveSnapshot(world)
}

/** The second copy may be out of date already. */
async function goBackToLastRelease(world, random) {
  const [ann] = world.copies
  await init(world, ann, random.pick(['', '--replace-ca now', '--remove c']))
  copyFolders(world, ann)
  for (const copy of world.copies) dropGenerations(copy)
  for (const machine of machinesOf(world))
    Object.assign(machine, {
      etc: Object.fromEntries(dropGenerations(new Map(Object.entries(machine.etc)))),
      kept: undefined,
    })
  startAll(world)
  world.log.push('the folders are those of 1.3.0')
}

function saveSnapshot(world) {
  const cluster = servingIn(world)[0]?.data.cluster
  if (cluster?.token === world.token)
    world.snapshot = { keys: new Set(cluster.keys), rootHashes: new Set(cluster.rootHashes) }
}

/** The manual's recipe. A careless administrator mistypes the file's name on some machines, and starts the members anyway. */
function restoreAll(world, copy, mistypes = () => false) {
  const snapshot = { ...world.snapshot, restored: new Map() }
  world.acknowledged = new Set(snapshot.keys)
  copyFolders(world, copy)
  for (const { name } of recordIn(copy).seats) restore(world, world.machines[name], mistypes() ? undefined : snapshot)
  startAll(world)
  world.log.push(`  restored, and ${servingIn(world).length} members serve`)
}

/** Nothing orders two folders of 1.3.0, so the members are protected from their first generation on. */
const isUnordered = (copy, name, machine) =>
  !copy.has(`${name}/${FolderFile.manifest}`) && !(machine.kept?.generation?.number > 0)

function copyCarelessly(world, random, copy) {
  for (const { name } of recordIn(copy).seats) {
    const machine = world.machines[random.chance(0.1) ? random.pick(NAMES) : name]
    if (random.chance(0.15) || isUnordered(copy, name, machine)) continue
    const shuffled = (names) =>
      names
        .map((one) => [random.float(), one])
        .sort()
        .map(([, one]) => one)
    const order = (names) => shuffled(names).slice(0, random.chance(0.15) ? random.below(names.length) : undefined)
    world.log.push(`  ${name} goes to ${machine.name}`)
    copyFolder(copy, name, machine, { order, looks: () => random.chance(0.2) })
  }
}

async function runCarelessly(world, random, copy, words) {
  const changesMax = random.chance(0.2) ? random.below(random.pick([4, 30])) : undefined
  const result = await init(world, copy, words, { changesMax })
  if (result.refusal === undefined && random.chance(0.75)) copyCarelessly(world, random, copy)
  return { ...result, words }
}

const ACTS = {
  init: (world, random, copy) => runCarelessly(world, random, copy, random.pick(COMMANDS)),
  'replace the CAs': async (world, random, copy) => {
    // Otherwise few replacements would come to their end.
    const copiesAgain = random.chance(0.5)
    for (const step of ['trust', 'sign', 'finish']) {
      const result = await runCarelessly(world, random, copy, `--replace-ca ${step}`)
      if (copiesAgain && result.instructions !== undefined) copyFolders(world, copy)
      settle(world)
      if (result.refusal !== undefined) return result
    }
  },
  'change the members': (world, random, copy) => {
    const name = random.pick(['c', 'd'])
    if (recordIn(copy).seats.some((seat) => seat.name === name))
      return runCarelessly(world, random, copy, `--remove ${name}`)
    for (const file of Object.keys(folderIn(copy, name))) copy.delete(`${name}/${file}`)
    if (!serves(world, world.machines[name])) wipe(world, name, true)
    return runCarelessly(world, random, copy, `--add ${memberWords([name])}`)
  },
  "replace root's token": async (world, _, copy) => ({ ...(await replaceRootToken(world, copy)), words: '' }),
  force: (world, random, copy) => (random.chance(0.3) ? runCarelessly(world, random, copy, '--force') : undefined),
  copy: (world, random, copy) => copyCarelessly(world, random, copy),
  "copy the trial's folders": (world, random) => {
    const machine = world.machines[random.pick(NAMES)]
    if (machine.data !== undefined && machine.kept !== undefined)
      copyFolder(world.trial, random.pick(['a', 'b', 'c']), machine)
  },
  'take the other copy': (world, _, copy) =>
    world.copies.splice(world.copies.indexOf(copy), 1, new Map(world.copies.find((other) => other !== copy))) &&
    undefined,
  'start all': (world) => startAll(world),
  restart: (world, random) => start(world.machines[random.pick(NAMES)]),
  stop: (world, random) => {
    for (const machine of machinesOf(world)) if (random.chance(0.5)) machine.isRunning = false
  },
  'lose a disk': (world, random) => wipe(world, random.pick(NAMES), random.chance(0.5)),
  'lose all machines': async (world, random, copy) => {
    for (const name of NAMES) wipe(world, name, true)
    if (random.chance(0.7) && (await init(world, copy, '')).refusal !== undefined) return
    if (random.chance(0.3)) copyFolders(world, copy)
    else restoreAll(world, copy, () => random.chance(0.3))
    startAll(world)
  },
  'lose the admin folder': async (world, random, copy) => {
    const machine = servingIn(world)[0]
    if (machine === undefined) return
    const adopted = new Map()
    const connection = { endpoints: [clientUrlOf(machine.name)], ca: machine.accepted.files[FolderFile.ca] }
    if ((await init(world, adopted, '--adopt', { connection })).refusal !== undefined) return
    world.copies[world.copies.indexOf(copy)] = adopted
    copyCarelessly(world, random, adopted)
  },
  'edit an option on a machine': async (world, random, copy) => {
    const machine = random.pick(machinesOf(world))
    const [flag, path] = [`option-${++world.count}`, `${machine.name}/${FolderFile.options}`]
    if (!serves(world, machine) || machine.refusal !== undefined) return
    machine.etc[FolderFile.options] += `${flag}: "1"\n`
    settle(world)
    const { answers } = await init(world, copy, '')
    const hasTold = answers?.some(({ name, contents }) => name === machine.name && contents !== undefined)
    if (hasTold && recordIn(copy).seats.some(({ name }) => name === machine.name))
      assert(flag in optionsIn(copy.get(path)), `a copy would erase an option that was edited on ${machine.name}`)
  },
  'save a snapshot': (world) => saveSnapshot(world),
}
const LIKELY_ACTS = [
  ...Object.keys(ACTS),
  'init',
  'init',
  'copy',
  'start all',
  'start all',
  'replace the CAs',
  'change the members',
]

function checkKeys(world) {
  const clusters = new Set(servingIn(world).map(({ data }) => data.cluster))
  assert(clusters.size <= 1, 'two clusters serve')
  for (const cluster of clusters) {
    assert(cluster.token === world.token, "the trial's cluster serves")
    assert(world.acknowledged.isSubsetOf(cluster.keys), 'an acknowledged key is gone')
    for (const keys of [cluster.keys, world.acknowledged]) keys.add(world.log.length)
  }
}

/** Does what each message says, until a run ends well. @returns the copy that it ended in, or undefined if the cluster must be up first. */
async function followMessages(world, at, words) {
  let [copy, isForced, hasSwitched] = [world.copies[at], false, false]
  for (let count = 0; count < MESSAGES_MAX; count++) {
    const { refusal } = await init(world, copy, isForced ? `${words} --force` : words)
    if (refusal === undefined) return copy
    const [, named] = /muster init (--(?:remove|replace-ca) \w+)/.exec(refusal) ?? []
    if (/no member answers|does not answer/.test(refusal)) return undefined
    if (refusal.includes('Get the current copy')) {
      // If neither copy is current, the last way is left.
      if (hasSwitched) isForced = true
      else [copy, hasSwitched] = [world.copies[1 - at], true]
    } else if (
      /exists, and is left|there is no member|cannot be removed|has this name/.test(refusal) ||
      named === undefined
    ) {
      assert(words !== '', `no step is named in: ${refusal}`)
      words = ''
    } else {
      if (refusal.includes('Copy the folders')) copyFolders(world, copy)
      words = named
    }
  }
  assert.fail('the messages lead in a circle')
}

/** A careful administrator, who has only the messages and the manual. */
async function heal(world) {
  for (let round = 0; round < MESSAGES_MAX; round++) {
    const copy = (await followMessages(world, 0, '')) ?? world.copies[0]
    world.copies = [copy, new Map(copy)]
    copyFolders(world, copy)
    startAll(world)
    const machines = recordIn(copy).seats.map(({ name }) => world.machines[name])
    const isReached = reach(world, connectionIn(copy)) !== undefined
    if (isReached && machines.every((machine) => serves(world, machine) && machine.refusal === undefined)) {
      if ((await init(world, copy, '')).instructions === '') return
    } else if (round > 0) await repair(world, copy, machines, isReached)
    checkKeys(world)
  }
  assert.fail(
    `the cluster does not become healthy: ${machinesOf(world).map(({ name, refusal }) => `${name}: ${refusal?.reason}`)}`,
  )
}

async function repair(world, copy, machines, isReached) {
  if ((await init(world, copy, '')).lacksKeys) return void (await followMessages(world, 0, '--replace-ca now'))
  if (machines.some(({ refusal }) => refusal !== undefined)) return void (await followMessages(world, 0, '--force'))
  if (isReached) for (const machine of machines.filter((one) => !serves(world, one))) wipe(world, machine.name, true)
  else {
    for (const name of NAMES) wipe(world, name, true)
    restoreAll(world, copy)
  }
}

/** @returns the log of the life. @throws with that log. */
export async function runLife(seed) {
  const [world, random] = [newWorld(), new Prng(seed)]
  try {
    await firstDay(world, random)
    for (let step = 0; step < STEPS; step++) {
      const [act, at] = [random.pick(LIKELY_ACTS), random.below(2)]
      world.nowMs += random.whole(1, 3600) * 1000
      world.log.push(`${['Ann', 'Bob'][at]}: ${act}`)
      const { refusal, words } = (await ACTS[act](world, random, world.copies[at])) ?? {}
      settle(world)
      checkKeys(world)
      if (refusal === undefined) continue
      const trial = { ...structuredClone(world), log: world.log }
      world.log.push('  if the message were followed:')
      await followMessages(trial, at, words)
    }
    world.log.push('a careful administrator takes over')
    await heal(world)
    return world.log
  } catch (error) {
    throw new Error(`${error.message}, in the life with seed ${seed}:\n${world.log.join('\n')}`, { cause: error })
  }
}

/** Runs a hundred lives. @returns the milestones that none of them has reached. */
export async function runLives(firstSeed) {
  const lines = []
  for (let seed = firstSeed; seed < firstSeed + 100; seed++) lines.push(...(await runLife(seed)))
  return MILESTONES.filter((milestone) => !lines.some((line) => milestone.test(line)))
}
